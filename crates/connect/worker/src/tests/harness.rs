//! A client of the REST API, and the parts that a program gives to a worker.

use std::cell::RefCell;
use std::time::Duration;

use klamm_client_core::security::TlsOptions;
use klamm_connect_api::{LocalFuture, Properties};
use klamm_http::client::{Fetch, Fetched, Url, connector};
use klamm_http::{Method, Request, Response, Status};
use serde_json::Value;
use tokio::time::{Instant, sleep};

use crate::{Access, LogLevels, LoggerLevel, Rights};

/// Only a failing test waits this long.
const PATIENCE: Duration = Duration::from_secs(60);

pub fn in_local_set(test: impl Future<Output = ()>) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    tokio::task::LocalSet::new().block_on(&runtime, test);
}

/// The settings of all workers, and these.
pub fn properties(pairs: &[(&str, &str)]) -> Properties {
    let common = [
        ("listeners", "http://127.0.0.1:0"),
        ("key.converter", "test.Text"),
        ("value.converter", "test.Text"),
    ];
    common.iter().chain(pairs).map(|(name, value)| (name.to_string(), value.to_string())).collect()
}

/// A key for 127.0.0.1 and its certificate, in the folder `KLAMM_TEST_KEYS`.
pub fn tls_settings() -> Properties {
    let folder = std::env::var("KLAMM_TEST_KEYS").expect("KLAMM_TEST_KEYS");
    let text = format!(
        "ssl.keystore.type=PKCS12\nssl.keystore.location={folder}/key.p12\nssl.keystore.password=secret\n\
         ssl.truststore.type=PEM\nssl.truststore.location={folder}/certificate.pem"
    );
    klamm_java::properties::parse(text.as_bytes()).unwrap()
}

#[derive(Default)]
pub struct Levels(RefCell<Properties>);

impl LogLevels for Levels {
    fn list(&self) -> Vec<LoggerLevel> {
        self.0
            .borrow()
            .clone()
            .into_iter()
            .map(|(name, level)| LoggerLevel { name, level, last_modified: None })
            .collect()
    }

    fn set(&self, name: &str, level: &str) -> Vec<String> {
        self.0.borrow_mut().insert(name.to_owned(), level.to_owned());
        vec![name.to_owned()]
    }
}

/// Knows the users `writer` and `reader`.
pub struct Users;

impl Access for Users {
    fn check<'a>(&'a self, request: &'a Request) -> LocalFuture<'a, Result<crate::Caller, Response>> {
        let caller = |rights| crate::Caller { user: request.head.field("authorization"), rights: Ok(rights) };
        Box::pin(std::future::ready(match request.head.field("authorization").as_str() {
            "writer" => Ok(caller(Rights::Full)),
            "reader" => Ok(caller(Rights::ReadOnly)),
            _ => Err(Response::text(Status::Unauthorized, "who?")),
        }))
    }
}

/// With the worker's URL.
pub struct Client(pub String);

impl Client {
    /// `line` is such as `GET /connectors`.
    pub async fn fetch(&self, line: &str, fields: &[(&'static str, &str)], body: &str) -> Fetched {
        let (method, path) = line.split_once(' ').unwrap();
        let methods = [Method::Get, Method::Post, Method::Put, Method::Patch, Method::Delete];
        let method = methods.into_iter().find(|other| other.name() == method).unwrap();
        let mut fetch = Fetch::new(method, Url::parse(&format!("{}{path}", self.0)).unwrap())
            .with_body("application/json", body.to_owned());
        fetch.fields.extend(fields.iter().map(|(name, value)| (*name, value.to_string())));
        (fetch.timeout, fetch.proxy) = (PATIENCE, None);
        fetch.tls = fetch
            .url()
            .is_https()
            .then(|| connector(&TlsOptions::from_properties(&tls_settings()).unwrap()).unwrap());
        fetch.send().await.unwrap()
    }

    /// Sends a request as `writer`, checks the status, and returns the body.
    pub async fn call(&self, line: &str, body: Value, status: u16) -> Value {
        let fetched = self
            .fetch(
                line,
                &[("authorization", "writer")],
                &if body.is_null() { String::new() } else { body.to_string() },
            )
            .await;
        assert_eq!(fetched.status, status, "{line}: {}", String::from_utf8_lossy(&fetched.body));
        serde_json::from_slice(&fetched.body).unwrap_or_default()
    }

    pub async fn send(&self, line: &str, status: u16) -> Value {
        self.call(line, Value::Null, status).await
    }

    /// Repeats a GET until its body has the condition.
    pub async fn wait(&self, path: &str, condition: &dyn Fn(&Value) -> bool) -> Value {
        let end = Instant::now() + PATIENCE;
        loop {
            let fetched = self.fetch(&format!("GET {path}"), &[("authorization", "writer")], "").await;
            let body = serde_json::from_slice(&fetched.body).unwrap();
            if condition(&body) {
                return body;
            }
            assert!(Instant::now() < end, "{path} is still {body}");
            sleep(Duration::from_millis(10)).await;
        }
    }

    /// Waits until a connector and its tasks have these states.
    pub async fn wait_for_states(&self, name: &str, states: &[&str]) -> Value {
        let has_states = |status: &Value| {
            let jobs =
                [&status["connector"]].into_iter().chain(status["tasks"].as_array().into_iter().flatten());
            jobs.map(|job| job["state"].as_str().unwrap_or_default()).eq(states.iter().copied())
        };
        self.wait(&format!("/connectors/{name}/status"), &has_states).await
    }
}

pub async fn eventually(what: &str, condition: &dyn Fn() -> bool) {
    let end = Instant::now() + PATIENCE;
    while !condition() {
        assert!(Instant::now() < end, "not {what}");
        sleep(Duration::from_millis(10)).await;
    }
}
