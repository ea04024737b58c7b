//! Connections with large requests or responses move to the bulk thread, and back.

use crate::harness::{BUSY, ECHO, OVERLAPPING, Server, WAITING, request};

static LARGE: [u8; 200_000] = [7; 200_000];

#[test]
fn a_large_request_that_blocks_its_thread_delays_no_small_one() {
    let server = Server::start();
    let (mut large, mut small) = (server.connect(), server.connect());
    let (blocking, ping) = (request(BUSY, 1, &LARGE), request(ECHO, 0, b"ping"));
    // This connection has been on the bulk thread too.
    for frame in std::iter::once(&request(ECHO, 0, &LARGE)).chain([&ping; 40]) {
        small.send(frame);
        small.expect_echo(frame);
    }
    large.send(&blocking);
    server.stage.until_begun(42);
    small.send(&ping);
    small.expect_echo(&ping);
    server.stage.open(1);
    large.expect_echo(&blocking);
    drop((large, small));
    server.until_connections(0);
}

#[test]
fn responses_stay_in_order_when_the_connection_moves() {
    let server = Server::start();
    let mut client = server.connect();
    let mut frames = vec![request(OVERLAPPING, 1, b"first"), request(OVERLAPPING, 1, &LARGE[..140_000])];
    frames.extend((0..100).map(|number| request(ECHO, 0, &[number])));
    client.send(&frames[0]);
    server.stage.until_begun(1);
    client.send(&frames[1][..100]);
    server.stage.open(1);
    client.send(&[&frames[1][100..], &frames[2..].concat()].concat());
    frames.iter().for_each(|frame| client.expect_echo(frame));
}

#[test]
fn a_stop_closes_the_connections_of_the_bulk_thread() {
    let server = Server::start();
    let mut client = server.connect();
    client.send(&request(WAITING, 1, &LARGE));
    server.stage.until_begun(1);
    server.stop();
    client.expect_close();
}
