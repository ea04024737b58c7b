//! The records of the Nexmark queries. The inputs have the fields of the crate `nexmark`.

use klamm_streams::{Data, Json};
use serde::{Deserialize, Serialize};

#[derive(Clone, Serialize, Deserialize)]
pub struct Person {
    pub id: i64,
    pub name: String,
    pub email_address: String,
    pub credit_card: String,
    pub city: String,
    pub state: String,
    pub date_time: i64,
    pub extra: String,
}

#[derive(Clone, Serialize, Deserialize)]
pub struct Auction {
    pub id: i64,
    pub item_name: String,
    pub description: String,
    pub initial_bid: i64,
    pub reserve: i64,
    pub date_time: i64,
    pub expires: i64,
    pub seller: i64,
    pub category: i64,
    pub extra: String,
}

#[derive(Clone, Serialize, Deserialize)]
pub struct Bid {
    pub auction: i64,
    pub bidder: i64,
    pub price: i64,
    pub channel: String,
    pub url: String,
    pub date_time: i64,
    pub extra: String,
}

#[derive(Clone, Serialize, Deserialize)]
pub struct Price {
    pub auction: i64,
    pub price: i64,
}

#[derive(Clone, Serialize, Deserialize)]
pub struct LocalItem {
    pub name: String,
    pub city: String,
    pub state: String,
    pub auction: i64,
}

#[derive(Clone, Serialize, Deserialize)]
pub struct HotItem {
    pub auction: i64,
    pub bids: i64,
}

#[derive(Clone, Serialize, Deserialize)]
pub struct NewSeller {
    pub name: String,
    pub auction: i64,
    pub reserve: i64,
}

macro_rules! json {
    ($($type:ty),*) => {$(
        impl Data for $type {
            type Format = Json;
        }
    )*};
}

json!(Person, Auction, Bid, Price, LocalItem, HotItem, NewSeller);
