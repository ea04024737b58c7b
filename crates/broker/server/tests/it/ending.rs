//! Connections that end without a fault: idle ones, and all when the server stops.

use std::time::{Duration, Instant};

use klamm_testing::timing::{assert_can_take_less_than, with_growing_limit};

use crate::harness::{ECHO, OVERLAPPING, Server, WAITING, limits, request, until};

const IDLE: Duration = Duration::from_millis(200);

#[test]
fn an_idle_connection_is_closed() {
    let mut bounds = limits();
    bounds.idle_max = IDLE;
    let server = Server::with(bounds, None);
    assert_can_take_less_than(IDLE * 10, || {
        let start = Instant::now();
        server.connect().expect_close();
        let after = start.elapsed();
        assert!(after >= IDLE, "closed after {after:?}");
        after
    });
}

#[test]
fn a_connection_in_use_stays() {
    with_growing_limit(IDLE, |limit| {
        let mut bounds = limits();
        bounds.idle_max = limit;
        let server = Server::with(bounds, None);
        let mut client = server.connect();
        let frame = request(ECHO, 0, b"still here");
        for _ in 0..8 {
            client.send(&frame);
            client.expect_echo(&frame);
            std::thread::sleep(limit / 4);
        }
    });
}

#[test]
fn a_connection_that_waits_too_long_for_a_response_is_idle_too() {
    let mut bounds = limits();
    bounds.idle_max = IDLE;
    let server = Server::with(bounds, None);
    let mut client = server.connect();
    // What comes behind it is not read, and neither is the client's end.
    client.send(&[request(WAITING, 0, b"long poll"), request(ECHO, 1, b"next")].concat());
    client.expect_close();
    server.until_connections(0);
}

#[test]
fn stopping_ends_connections_at_rest_at_once() {
    assert_can_take_less_than(Duration::from_millis(250), || {
        let server = Server::start();
        let mut clients: Vec<_> = (0..20).map(|_| server.connect()).collect();
        server.until_connections(20);
        let took = server.stop();
        clients.iter_mut().for_each(|client| client.expect_close());
        took
    });
}

#[test]
fn stopping_waits_a_moment_for_answers_that_are_owed() {
    // A busy machine can open the gate too late.
    until("the response arrives during the stop", || {
        let server = Server::start();
        let mut client = server.connect();
        let frame = request(OVERLAPPING, 0, b"owed");
        client.send(&frame);
        server.stage.until_begun(1);
        let stage = server.stage.clone();
        let opening = std::thread::spawn(move || {
            std::thread::sleep(Duration::from_millis(50));
            stage.open(0);
        });
        server.stop();
        let is_answered = client.try_answer().as_deref() == Some(&frame[4..]);
        client.expect_close();
        opening.join().expect("opened");
        is_answered
    });
}

#[test]
fn stopping_does_not_wait_for_long_polls() {
    assert_can_take_less_than(Duration::from_secs(1), || {
        let server = Server::start();
        let mut client = server.connect();
        client.send(&request(WAITING, 0, b"long poll"));
        server.stage.until_begun(1);
        let took = server.stop();
        client.expect_close();
        took
    });
}

/// Incomplete requests, responses that the client does not read, and waiting requests do not delay the stop.
#[test]
fn clients_do_not_delay_the_stop() {
    assert_can_take_less_than(Duration::from_secs(10), || {
        let server = Server::start();
        let mut clients: Vec<_> = (0..60).map(|_| server.connect()).collect();
        let large = request(ECHO, 0, &[7; 300_000]);
        for (number, client) in clients.iter_mut().enumerate() {
            match number % 3 {
                0 => client.send(&large[..200_000]),
                1 => client.send(&request(WAITING, 0, b"for ever")),
                _ => {
                    client.send(&large);
                    client.socket.set_write_timeout(Some(Duration::from_millis(20))).expect("a TCP socket");
                    while std::io::Write::write_all(&mut client.socket, &large).is_ok() {}
                }
            }
        }
        server.stage.until_begun(60);
        server.stop()
    });
}
