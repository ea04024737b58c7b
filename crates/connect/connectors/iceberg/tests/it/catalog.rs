//! A REST catalog in memory whose commits a test can disturb. It is also a server for tokens, and a bucket.

use std::cell::RefCell;
use std::collections::{BTreeMap, HashMap, VecDeque};
use std::rc::Rc;

use iceberg::spec::{
    FormatVersion, Schema, SortOrder, TableMetadata, TableMetadataBuilder, UnboundPartitionSpec,
};
use iceberg::{TableRequirement, TableUpdate};
use klamm_connect_api::{Bytes, LocalFuture};
use klamm_http::{Head, Method, Options, Request, Response, Status};
use serde_json::{Value, from_value, json};
use tokio::net::TcpListener;

/// What happens to a commit.
pub enum Trouble {
    /// It is applied, but the response has this status.
    Lost(u16),
    /// It is not applied, and the response has this status.
    Failed(u16),
    /// Something else happens first.
    After(LocalFuture<'static, ()>),
    None,
}

#[derive(Default)]
pub struct State {
    pub tables: BTreeMap<String, TableMetadata>,
    /// For the next commits, in their order.
    pub troubles: VecDeque<Trouble>,
    pub warehouse: String,
    /// The properties that come with each table.
    pub config: Value,
    /// The only valid token, if one is required.
    pub token: Option<String>,
    pub requests: Vec<(Head, Bytes)>,
    objects: HashMap<String, Bytes>,
}

fn respond(status: u16, body: Value) -> Response {
    Response::new(Status::of_code(status).unwrap(), "application/json", body.to_string())
}

fn error(status: u16, message: impl ToString) -> Response {
    respond(status, json!({"error": {"message": message.to_string()}}))
}

/// Returns its URL.
pub async fn start(state: Rc<RefCell<State>>) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let handler = async move |request: Request| {
        let is_commit = request.head.method == Method::Post && request.head.path.contains("/tables/");
        let trouble = is_commit.then(|| state.borrow_mut().troubles.pop_front()).flatten();
        let mut replaced = None;
        match trouble {
            Some(Trouble::Failed(status)) => return error(status, "scripted"),
            Some(Trouble::Lost(status)) => replaced = Some(error(status, "scripted")),
            Some(Trouble::After(other)) => other.await,
            Some(Trouble::None) | None => {}
        }
        let response = state.borrow_mut().handle(request);
        replaced.unwrap_or(response)
    };
    let methods = &[Method::Get, Method::Put, Method::Post];
    let options = Options { methods, body_bytes_max: 1 << 20, ..Options::new("127.0.0.1") };
    tokio::task::spawn_local(klamm_http::serve(listener, Rc::new(options), Rc::new(handler)));
    url
}

impl State {
    fn handle(&mut self, Request { head, body, .. }: Request) -> Response {
        self.requests.push((head.clone(), body.clone()));
        let parts: Vec<&str> = head.path.split('/').skip(1).collect();
        let document = serde_json::from_slice(&body).unwrap_or_default();
        let is_allowed =
            self.token.as_ref().is_none_or(|token| head.field("authorization") == format!("Bearer {token}"));
        match (head.method, &parts[..]) {
            (Method::Put, ["bucket", ..]) => {
                self.objects.insert(head.path.clone(), body);
                Response::text(Status::of_code(200).unwrap(), "").with_field("ETag", "\"1\"")
            }
            (Method::Get, ["bucket", ..]) => Response::new(
                Status::of_code(200).unwrap(),
                "application/octet-stream",
                self.objects[&head.path].clone(),
            ),
            (_, ["v1", "oauth", "tokens"]) => {
                respond(200, json!({"access_token": self.token, "expires_in": 3600}))
            }
            _ if !is_allowed => error(401, "unknown token"),
            (_, ["v1", "config"]) => respond(200, json!({"defaults": {}, "overrides": {"prefix": "lake"}})),
            (_, ["v1", "lake", "namespaces"]) => error(409, "the namespace exists"),
            (_, ["v1", "lake", "namespaces", _]) => {
                respond(200, json!({"properties": {"location": format!("{}/database/", self.warehouse)}}))
            }
            (_, ["v1", "lake", "namespaces", namespace, "tables"]) => self.create(namespace, document),
            (Method::Get, ["v1", "lake", "namespaces", namespace, "tables", table]) => {
                self.load(&format!("{namespace}.{table}"))
            }
            (_, ["v1", "lake", "namespaces", namespace, "tables", table]) => {
                self.commit(&format!("{namespace}.{table}"), document)
            }
            _ => error(404, "no such route"),
        }
    }

    fn load(&self, name: &str) -> Response {
        match self.tables.get(name) {
            Some(metadata) => respond(200, json!({"metadata": metadata, "config": self.config})),
            None => error(404, "no such table"),
        }
    }

    /// Takes the body of the request for it.
    pub fn create(&mut self, namespace: &str, request: Value) -> Response {
        let name = format!("{namespace}.{}", request["name"].as_str().unwrap());
        if self.tables.contains_key(&name) {
            return error(409, "the table exists");
        }
        let schema: Schema = from_value(request["schema"].clone()).unwrap();
        let spec: UnboundPartitionSpec = from_value(request["partition-spec"].clone()).unwrap_or_default();
        let mut properties: HashMap<String, String> =
            from_value(request["properties"].clone()).unwrap_or_default();
        let version = match properties.remove("format-version").as_deref() {
            Some("3") => FormatVersion::V3,
            _ => FormatVersion::V2,
        };
        let location =
            request["location"].as_str().map_or(format!("{}/{name}", self.warehouse), str::to_owned);
        let builder = TableMetadataBuilder::new(
            schema,
            spec,
            SortOrder::unsorted_order(),
            location,
            version,
            properties,
        );
        self.tables.insert(name.clone(), builder.unwrap().build().unwrap().metadata);
        self.load(&name)
    }

    fn commit(&mut self, name: &str, request: Value) -> Response {
        for requirement in from_value::<Vec<TableRequirement>>(request["requirements"].clone()).unwrap() {
            if let Err(failed) = requirement.check(self.tables.get(name)) {
                return error(409, failed);
            }
        }
        match self.update(name, from_value(request["updates"].clone()).unwrap()) {
            Ok(()) => self.load(name),
            Err(failed) => error(400, failed),
        }
    }

    pub fn update(&mut self, name: &str, updates: Vec<TableUpdate>) -> iceberg::Result<()> {
        let builder = self.tables[name].clone().into_builder(None);
        let builder = updates.into_iter().try_fold(builder, |builder, update| update.apply(builder))?;
        self.tables.insert(name.to_owned(), builder.build()?.metadata);
        Ok(())
    }
}
