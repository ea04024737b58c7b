//! The memory limits of all connections: no client can use up the memory of the others.

use std::io::Write;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use klamm_testing::timing::with_growing_limit;

use crate::harness::{Client, ECHO, LONG, PATIENCE, QUIET, Server, WAITING, limits, request, until};

const KIB: usize = 1024;
const MIB: usize = 1024 * KIB;

/// Maximum memory that an idle network thread keeps.
const SLACK: usize = MIB;

/// Time without progress after which a server that is short of memory closes a connection.
const STALL_MAX: Duration = Duration::from_secs(1);

fn server(request_bytes: usize, stall_max: Duration) -> Server {
    Server::with_pools(request_bytes, 64 * MIB, stall_max)
}

/// The size `announced` and the first `sent` bytes of a request.
fn unfinished(announced: usize, sent: usize) -> Vec<u8> {
    let mut bytes = (announced as i32).to_be_bytes().to_vec();
    bytes.resize(bytes.len() + sent, 0);
    bytes
}

/// A client that sends an unfinished request. The server must have memory for it, or the sockets must buffer it.
fn stalled(server: &Server, announced: usize, sent: usize) -> Client {
    let mut client = server.connect();
    client.send(&unfinished(announced, sent));
    client
}

/// Waits until connections wait for request memory, or until the server has closed some of them.
fn until_short(server: &Server) {
    until("request memory is short", || {
        let metrics = server.pools.metrics();
        metrics.waiting > 0 || metrics.closed > 0
    });
}

fn expect_echoes(client: &mut Client, bytes: usize, count: usize) {
    let frame = request(ECHO, 0, &vec![5; bytes]);
    for _ in 0..count {
        client.send(&frame);
        client.expect_echo(&frame);
    }
}

#[test]
fn announced_sizes_use_no_memory() {
    let server = server(16 * MIB, STALL_MAX);
    let _stalled: Vec<_> = (0..200).map(|_| stalled(&server, MIB, 10)).collect();
    server.until_connections(200);
    expect_echoes(&mut server.connect(), MIB, 5);
    until("the memory is released", || server.pools.metrics().request_bytes <= SLACK);
    assert_eq!(server.pools.metrics().closed, 0);
}

#[test]
fn small_unfinished_requests_are_closed_when_memory_is_full() {
    with_growing_limit(STALL_MAX, |limit| {
        let server = server(16 * MIB, limit);
        let _stalled: Vec<_> = (0..400).map(|_| stalled(&server, 60 * KIB, 59 * KIB)).collect();
        until_short(&server);
        let mut other = server.connect();
        expect_echoes(&mut other, 1000, 20);
        expect_echoes(&mut other, MIB, 3);
        let metrics = server.pools.metrics();
        assert!(metrics.closed > 0 && metrics.request_bytes <= 16 * MIB + SLACK, "{metrics:?}");
    });
}

#[test]
fn large_unfinished_requests_are_closed_when_memory_is_short() {
    with_growing_limit(STALL_MAX, |limit| {
        let server = server(16 * MIB, limit);
        let clients: Vec<_> = (0..20).map(|_| server.connect()).collect();
        for client in &clients {
            let mut socket = client.socket.try_clone().expect("a TCP socket");
            // Blocks while the server does not read, and fails when the server closes the connection.
            std::thread::spawn(move || socket.write_all(&unfinished(2 * MIB, 2 * MIB - 10)));
        }
        until_short(&server);
        let mut other = server.connect();
        expect_echoes(&mut other, 100, 20);
        expect_echoes(&mut other, 2 * MIB, 3);
        let metrics = server.pools.metrics();
        assert!(metrics.closed > 0 && metrics.request_bytes <= 16 * MIB + SLACK, "{metrics:?}");
    });
}

#[test]
fn a_single_request_may_be_larger_than_the_memory_limit() {
    let server = server(4 * MIB, STALL_MAX);
    expect_echoes(&mut server.connect(), limits().frame_bytes_max - 4, 2);
}

#[test]
fn large_requests_that_do_not_fit_together_are_served_in_sequence() {
    let server = Server::with_pools(16 * MIB, 64 * MIB, PATIENCE);
    let clients: Vec<_> = (0..12).map(|_| server.connect()).collect();
    std::thread::scope(|scope| {
        for mut client in clients {
            scope.spawn(move || expect_echoes(&mut client, 7 * MIB, 2));
        }
    });
    assert_eq!(server.pools.metrics().closed, 0, "no connection was closed");
    until("the memory is released", || server.pools.metrics().request_bytes <= SLACK);
}

/// Sends part of a frame above 4 MiB, so that its connection takes the turn: it does when it reads while more than 2 of
/// the 16 MiB are used. The server can read several MiB between two checks of the pool, so the client sends the rest
/// after the first 3 MiB are counted.
fn take_turn(server: &Server, client: &mut Client, bytes: &[u8]) {
    let (first, rest) = bytes.split_at(3 * MIB);
    client.send(first);
    until("the first bytes are counted", || server.pools.metrics().request_bytes >= first.len());
    client.send(rest);
    until("all bytes are counted", || server.pools.metrics().request_bytes >= bytes.len());
}

#[test]
fn a_stalled_connection_that_has_the_turn_is_closed_for_the_next() {
    with_growing_limit(STALL_MAX, |limit| {
        let server = server(16 * MIB, limit);
        let mut stalled = server.connect();
        take_turn(&server, &mut stalled, &unfinished(8 * MIB, 4 * MIB));
        expect_echoes(&mut server.connect(), 7 * MIB, 1);
        stalled.expect_close();
    });
}

#[test]
fn a_complete_request_that_waits_for_an_earlier_one_does_not_keep_the_turn() {
    let server = Server::with_pools(16 * MIB, 64 * MIB, PATIENCE);
    let mut client = server.connect();
    let (waiting, queued) = (request(WAITING, 0, b"long poll"), request(ECHO, 0, &vec![1; 5 * MIB]));
    client.send(&waiting);
    server.stage.until_begun(1);
    take_turn(&server, &mut client, &queued);
    expect_echoes(&mut server.connect(), 7 * MIB, 1);
    assert_eq!(server.pools.metrics().closed, 0, "no connection was closed");
    server.stage.open(0);
    client.expect_echo(&waiting);
    client.expect_echo(&queued);
}

#[test]
fn requests_in_flight_count() {
    let server = server(16 * MIB, STALL_MAX);
    let mut client = server.connect();
    let frame = request(WAITING, 0, &vec![1; 3 * MIB]);
    client.send(&frame);
    server.stage.until_begun(1);
    until("the memory is used", || server.pools.metrics().request_bytes >= 3 * MIB);
    server.stage.open(0);
    client.expect_echo(&frame);
    until("the memory is released", || server.pools.metrics().request_bytes <= SLACK);
}

#[test]
fn unread_answers_do_not_block_other_clients() {
    with_growing_limit(STALL_MAX, |limit| {
        let server = Server::with_pools(64 * MIB, 8 * MIB, limit);
        let frame = request(ECHO, 0, &vec![5; 700 * KIB]);
        let mut unread: Vec<_> = (0..30).map(|_| server.connect()).collect();
        for client in &mut unread {
            client.socket.set_write_timeout(Some(Duration::from_millis(50))).expect("a TCP socket");
            // Until the sockets are full and the server does not read.
            while client.socket.write_all(&frame).is_ok() {}
        }
        expect_echoes(&mut server.connect(), MIB, 5);
        let metrics = server.pools.metrics();
        assert!(metrics.response_bytes <= 8 * MIB + 2 * SLACK, "{metrics:?}");
        drop(unread);
        until("the memory is released", || server.pools.metrics().response_bytes <= SLACK);
    });
}

#[test]
fn long_requests_wait_for_response_memory() {
    let server = Server::with_pools(64 * MIB, 8 * MIB, STALL_MAX);
    // More than the sockets buffer.
    let frame = request(LONG | ECHO, 0, &vec![5; 7 * MIB]);
    let mut unread: Vec<_> = (0..8).map(|_| server.connect()).collect();
    unread.iter_mut().for_each(|client| client.send(&frame));
    until("each was answered, after other connections were closed", || {
        let metrics = server.pools.metrics();
        assert!(metrics.response_bytes <= 15 * MIB + 2 * SLACK, "{metrics:?}");
        server.stage.begun() == 8
    });
    assert!(server.pools.metrics().closed > 0);
}

#[test]
fn many_concurrent_clients_are_all_served() {
    let server = Server::with_pools(8 * MIB, 8 * MIB, PATIENCE);
    std::thread::scope(|scope| {
        for number in 0..40 {
            let mut client = server.connect();
            scope.spawn(move || expect_echoes(&mut client, 10 * KIB * (1 + number), 10));
        }
    });
    assert_eq!(server.pools.metrics().closed, 0, "no connection was closed");
}

#[test]
fn requests_queued_behind_a_waiting_one_are_closed_when_memory_is_full() {
    with_growing_limit(STALL_MAX, |limit| {
        let server = server(16 * MIB, limit);
        let queued = request(ECHO, 0, &[1; 90 * KIB]);
        // The server may read only the first queued request of each.
        let mut clients: Vec<_> = (0..200).map(|_| server.connect()).collect();
        for client in &mut clients {
            client.send(&[request(WAITING, 0, b"never answered"), queued.clone(), queued.clone()].concat());
        }
        until_short(&server);
        let mut other = server.connect();
        expect_echoes(&mut other, 100, 20);
        expect_echoes(&mut other, MIB, 3);
        let metrics = server.pools.metrics();
        assert!(metrics.closed > 0 && metrics.request_bytes <= 16 * MIB + SLACK, "{metrics:?}");
    });
}

#[test]
fn many_clients_that_keep_sending_large_requests_wait_and_are_not_closed() {
    let server = server(16 * MIB, PATIENCE);
    let frames = request(QUIET, 0, &vec![0; MIB]).repeat(3);
    let mut clients: Vec<Client> = (0..100).map(|_| server.connect()).collect();
    let unserved = AtomicUsize::new(clients.len());
    std::thread::scope(|scope| {
        for client in &mut clients {
            scope.spawn(|| {
                client.send(&frames);
                expect_echoes(client, 10, 1);
                unserved.fetch_sub(1, Ordering::Relaxed);
                let began = Instant::now();
                while unserved.load(Ordering::Relaxed) > 0 && began.elapsed() < PATIENCE {
                    client.send(&frames);
                }
            });
        }
    });
    assert_eq!(server.pools.metrics().closed, 0);
}
