//! The client against brokers with scripted responses.

mod broker;
mod consumer_protocol;
mod consuming;
mod delivery;
mod exactly_once;
mod failover;
mod hostile;
mod membership;
mod producer_limits;
mod producing;
mod recovery;
mod security;
mod transactions;
