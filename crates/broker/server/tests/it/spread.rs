//! Network threads start with their connections, and busy connections move away from each other.

use std::time::{Duration, Instant};

use crate::harness::{Client, ECHO, OpenTo, Server, THREAD, limits, request};

fn thread_of(client: &mut Client) -> String {
    client.send(&request(THREAD, 0, b""));
    String::from_utf8(client.answer()).expect("a name")
}

#[test]
fn two_busy_connections_do_not_stay_on_one_thread_while_another_is_idle() {
    let server = Server::within(limits(), None, OpenTo { pairs: 2, ..OpenTo::ALL });
    let [mut first, idle, mut second] = ["klamm-shard-0", "klamm-shard-1", "klamm-shard-0"].map(|expected| {
        let mut client = server.connect();
        assert_eq!(thread_of(&mut client), expected);
        client
    });
    let frames: Vec<_> = (0..50).map(|number| request(ECHO, 0, &[number])).collect();
    let end = Instant::now() + Duration::from_secs(120);
    while thread_of(&mut first) == thread_of(&mut second) {
        assert!(Instant::now() < end, "no connection has moved");
        for client in [&mut first, &mut second] {
            client.send(&frames.concat());
            frames.iter().for_each(|frame| client.expect_echo(frame));
        }
    }
    drop((first, idle, second));
    server.until_connections(0);
}
