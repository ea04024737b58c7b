//! Limits on the number of connections.

use std::io::Write;
use std::time::Duration;

use klamm_testing::timing::with_growing_limit;

use crate::harness::{ECHO, OpenTo, Server, WAITING, limits, request, until};

#[test]
fn a_connection_above_the_limit_of_its_address_is_closed() {
    let server = Server::within(limits(), None, OpenTo { of_address: 2, ..OpenTo::ALL });
    let frame = request(ECHO, 0, b"one of two");
    let mut clients = [server.connect(), server.connect()];
    for client in &mut clients {
        client.send(&frame);
        client.expect_echo(&frame);
    }
    server.connect().expect_close();
    clients[0].send(&frame);
    clients[0].expect_echo(&frame);
    drop(clients);
    // The server counts a connection until it has noticed its end.
    until("another connection is accepted", || {
        let mut later = server.connect();
        later.socket.write_all(&frame).is_ok() && later.try_answer().is_some()
    });
}

#[test]
fn a_connection_above_the_limit_waits_until_another_ends() {
    let server = Server::within(limits(), None, OpenTo { connections: 2, ..OpenTo::ALL });
    let frame = request(ECHO, 0, b"one of two");
    let mut clients = vec![server.connect(), server.connect()];
    for client in &mut clients {
        client.send(&frame);
        client.expect_echo(&frame);
    }
    let mut waiting = server.connect();
    waiting.send(&frame);
    waiting.expect_silence();
    clients.pop();
    waiting.expect_echo(&frame);
}

#[test]
fn idle_connections_are_closed_when_new_clients_wait() {
    with_growing_limit(Duration::from_millis(20), |limit| {
        let server = Server::crowded(limits(), 3, limit);
        let (mut idle, mut fetching) = (server.connect(), server.connect());
        let (waiting, frame) = (request(WAITING, 0, b"long poll"), request(ECHO, 0, b"a new client"));
        fetching.send(&waiting);
        server.stage.until_begun(1);
        let mut new_clients = [server.connect(), server.connect()];
        for new_client in &mut new_clients {
            new_client.send(&frame);
            new_client.expect_echo(&frame);
        }
        idle.expect_close();
        server.stage.open(0);
        fetching.expect_echo(&waiting);
    });
}
