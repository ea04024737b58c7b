//! Wrong and large requests, and the port.

use std::io::Write;
use std::net::{TcpListener, TcpStream};

use serde_json::json;

use super::harness::{Queue, ask, receipts, start};
use crate::process::refusal;

#[test]
fn a_wrong_request_is_told_its_cause() {
    let (_dev, apis) = start(&[]);
    let queue = Queue::create(&apis[0], "mails/senders", json!({}));
    for (verb, body, expected) in [
        ("receive", json!({"wait": 20}), "the field wait is unknown; use max_jobs, wait_ms"),
        ("receive", json!({"lock_ms": 30}), "lock_ms: it must be an integer from 1000"),
        ("receive", json!({"format": "xml"}), "json, text or base64"),
        ("receive?wait_ms=5", json!({}), "have no query"),
        ("send", json!({"jobs": [{"key": "a"}]}), "jobs[0]: the field value is missing"),
        ("send", json!({"jobs": [{"value": 1, "key": 1}]}), "jobs[0]: key: it must be a string"),
        ("send", json!({"jobs": [{"value": 1, "deliver_at_ms": 1_767_225_600}]}), "looks like seconds"),
        ("send", json!({"jobs": [{"value": 1, "delay_ms": -1}]}), "milliseconds, 0 or more"),
        ("acknowledge", json!({"receipts": "a"}), "receipts: it must be a list"),
    ] {
        let message = queue.refused(verb, body, (400, "invalid_request"));
        assert!(message.contains(expected), "{message}");
    }
    assert_eq!(apis[0].raw("GET", "/queues/mails/senders/receive", "").field("allow"), Some("POST"));
    assert_eq!(ask(&apis[0], "GET", "/openapi.json", "").1["openapi"], "3.1.0");
}

#[test]
fn limits_follow_the_memory_of_the_node() {
    let (_dev, apis) = start(&["--override", "klamm.memory.max.bytes=268435456"]);
    let queue = Queue::create(&apis[0], "mails/senders", json!({}));
    let mut socket = TcpStream::connect(&apis[0].address).unwrap();
    socket.write_all(b"POST /topics/a HTTP/1.0\r\ncontent-length: 5000000\r\n\r\n").unwrap();
    let response = std::io::read_to_string(socket).unwrap();
    assert!(response.contains("4194304 bytes (klamm.rest.request.max.bytes)"), "{response}");
    let numbers = json!({"jobs": [{"value": vec![0; 200_000]}]});
    assert!(queue.refused("send", numbers, (413, "too_large")).contains("klamm.rest.memory.max.bytes"));

    // Two of these exceed the memory for values, so each must free its reservation.
    for _ in 0..3 {
        let numbers = json!({"receipts": vec![0; 100_000]});
        queue.refused("acknowledge", numbers, (400, "invalid_request"));
    }

    let (status, response) =
        queue.post("send", json!({"jobs": [{"value": "x".repeat(2 << 20)}, {"value": 1}]}));
    assert!(status == 413 && response["results"][1]["ok"] == true, "{response}");
    let large = json!({"value": "x".repeat(900_000)});
    queue.ok("send", json!({"jobs": [large, large, large]}));
    let jobs = queue.take(4, json!({"format": "base64"}));
    assert!(jobs.iter().all(|job| job["deliveries"] == 1));
    queue.ok("acknowledge", receipts(&jobs));
}

#[test]
fn a_port_that_is_taken_is_named_with_its_option() {
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = taken.local_addr().unwrap().port().to_string();
    let line = refusal(&["dev", "--ephemeral", "--port", "0", "--rest-port", &port]);
    assert!(line.contains(&format!("port {port} is taken")) && line.contains("--rest-port"), "{line}");
}
