//! The serializers in applications of `klamm-streams`, and in its test driver.

use std::time::{Duration, Instant};

use klamm_client::admin::NewTopic;
use klamm_client::registry::{AvroDeserializer, AvroSerializer, Schema};
use klamm_client::{Admin, Bytes, Config, Json, Standard};
use klamm_streams::{
    BoxError, Builder, Context, Data, Error, ErrorKind, Processor, Provided, QueryError, Reaction, Record,
    Stage, Store, Streams, TestDriver, Topic, Topology, Windows,
};
use serde::{Deserialize, Serialize};

use super::gate::{Gate, Mode};
use super::{ORDER, Order, Site, assert_names, next, order, order_with};
use crate::process::PATIENCE;

const ARTICLE: &str =
    r#"{"type": "record", "name": "Article", "fields": [{"name": "name", "type": "string"}]}"#;
const ORDERS: Topic<(), Order> = Topic::new("orders");
const TOTALS: Topic<String, Order> = Topic::new("totals");
const SUMS: Store<String, Order> = Store::new("sums");
const UNAUTHORIZED: Mode = Mode::Answering("401 Unauthorized");

#[derive(Clone, Serialize, Deserialize)]
struct Article {
    name: String,
}

impl Data for Article {
    type Format = Provided;
}

impl Data for Order {
    type Format = Provided;
}

fn serializer(config: &Config, schema: &str) -> AvroSerializer {
    AvroSerializer::new(config, Schema::avro(schema)).unwrap()
}

fn deserializer(config: &Config) -> AvroDeserializer {
    AvroDeserializer::new(config).unwrap()
}

/// Its serializers have no schemas in their caches.
fn builder(reading: &Config, writing: &Config) -> Builder {
    Builder::new()
        .format::<Order>(serializer(writing, ORDER), deserializer(reading))
        .format::<Article>(serializer(writing, ARTICLE), deserializer(reading))
}

/// Adds the orders of each article, behind a repartition topic.
fn totals(app: Builder) -> Topology {
    let orders = app.stream(&ORDERS).key_by(|order| order.article.clone());
    orders.reduce(&SUMS, |sum, order| sum.count += order.count).to(&TOTALS);
    app.build().unwrap()
}

/// A node with the topics, and one order of 1.
async fn site() -> Site {
    let site = Site::start();
    let admin = Admin::new(&site.config()).unwrap();
    for topic in ["orders", "totals", "dead"] {
        admin.create_topic(NewTopic::new(topic).partitions(1)).await.unwrap();
    }
    send(&site, 1).await;
    site
}

async fn send(site: &Site, count: i32) {
    site.send("orders", serializer(&site.config(), ORDER), &order(count)).await.unwrap();
}

fn gated(site: &Site, mode: Mode) -> (Gate, Config) {
    let gate = Gate::start(&site.url, mode);
    let config = site.config().set("schema.registry.url", &gate.url).set("max.retries", 0);
    (gate, config)
}

/// An instance without local state. A fault that counts as a bad record would not stop it.
async fn start(site: &Site, id: &str, topology: Topology) -> Streams {
    let state = tempfile::tempdir_in(site.dir.path()).unwrap().keep();
    let config = site.config().set("application.id", id).set("state.dir", state.display());
    let config = config.set("group.protocol", "none").set("processing.guarantee", "exactly_once_v2");
    Streams::start(topology, &config.set("errors.dead.letter.queue.topic.name", "dead")).await.unwrap()
}

async fn until(what: &str, condition: impl Fn() -> bool) {
    let start = Instant::now();
    while !condition() {
        assert!(start.elapsed() < PATIENCE, "waiting for {what}");
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
}

fn sum(streams: &Streams) -> Result<Option<i32>, QueryError> {
    Ok(streams.read(&SUMS).unwrap().get(&"tea".to_owned())?.value.map(|sum| sum.count))
}

async fn until_sum(streams: &Streams, count: i32) {
    until("the sum", || sum(streams).is_ok_and(|sum| sum == Some(count))).await;
}

/// Opens the gate after the application has repeated a request.
async fn end_outage(gate: &Gate) {
    until("a repeated request", || gate.heads().len() >= 2).await;
    gate.set(Mode::Open);
}

async fn failure(streams: Streams) -> Error {
    tokio::time::timeout(PATIENCE, streams.stopped()).await.expect("it stops");
    streams.close().await.unwrap_err()
}

async fn assert_refused(streams: Streams, parts: &[&str]) {
    let error = failure(streams).await;
    assert_eq!(error.kind(), ErrorKind::Cluster, "{error}");
    assert_names(error, parts);
}

#[tokio::test]
async fn an_application_waits_for_the_registry() {
    let site = site().await;
    let (of_reader, reading) = gated(&site, Mode::Closed);
    let (of_writer, writing) = gated(&site, Mode::Answering("503 Unavailable"));
    let streams = start(&site, "shop", totals(builder(&reading, &writing))).await;
    end_outage(&of_reader).await;
    end_outage(&of_writer).await;
    assert_eq!(site.first::<Order>("totals", deserializer(&site.config())).await.unwrap(), order(1));
    send(&site, 2).await;
    until_sum(&streams, 3).await;
    streams.close().await.unwrap();

    let subjects = site.registry().subjects().await.unwrap();
    let own = ["shop-sums-changelog-value", "shop-sums-repartition-value"];
    assert_eq!(subjects, ["orders-value", own[0], own[1], "totals-value"]);
}

#[tokio::test]
async fn a_query_of_restored_state_fails_only_during_an_outage() {
    let site = site().await;
    let first = start(&site, "shop", totals(builder(&site.config(), &site.config()))).await;
    until_sum(&first, 1).await;
    first.close().await.unwrap();

    let (gate, config) = gated(&site, Mode::Closed);
    let streams = start(&site, "shop", totals(builder(&config, &config))).await;
    until("the restore", || !matches!(sum(&streams), Err(QueryError::Restoring))).await;
    let Err(QueryError::Failed(error)) = sum(&streams) else { panic!("an answer without a schema") };
    assert_eq!(error.kind(), ErrorKind::Cluster);
    assert_names(error, &["shop-sums-changelog", &gate.url]);
    gate.set(Mode::Open);
    assert_eq!(sum(&streams).unwrap(), Some(1));
    streams.close().await.unwrap();
}

#[tokio::test]
async fn tables_that_are_restored_from_their_input_lose_no_row() {
    let site = site().await;
    let first = start(&site, "shop", totals(builder(&site.config(), &site.config()))).await;
    until_sum(&first, 1).await;
    first.close().await.unwrap();

    for (id, is_global) in [("source", false), ("global", true)] {
        let table = |config: &Config| {
            let app = builder(config, config);
            if is_global {
                let sums = app.global_table(&SUMS, &TOTALS);
                app.stream(&ORDERS)
                    .join_global(&sums, |(), order| order.article.clone())
                    .for_each(|(), _| {});
            } else {
                app.table(SUMS.restored_from_source(), &TOTALS);
            }
            app.build().unwrap()
        };
        let streams = start(&site, id, table(&site.config())).await;
        until_sum(&streams, 1).await;
        streams.close().await.unwrap();

        let (_, config) = gated(&site, UNAUTHORIZED);
        assert_refused(start(&site, id, table(&config)).await, &["topic totals", "401"]).await;

        let (gate, config) = gated(&site, Mode::Closed);
        let streams = start(&site, id, table(&config)).await;
        end_outage(&gate).await;
        until_sum(&streams, 1).await;
        streams.close().await.unwrap();
    }
}

#[tokio::test]
async fn a_refusal_stops_the_application_and_skips_no_record() {
    let site = site().await;
    let (direct, (gate, gated)) = (site.config(), gated(&site, UNAUTHORIZED));
    let shop = |reading, writing| start(&site, "shop", totals(builder(reading, writing)));
    assert_refused(shop(&gated, &direct).await, &["topic orders", &gate.url, "basic.auth.user.info"]).await;

    gate.set(Mode::Answering("403 Forbidden"));
    assert_refused(shop(&direct, &gated).await, &["subject shop-sums-repartition-value", "403"]).await;

    let manual = site.config().set("auto.register.schemas", false);
    let parts = ["subject shop-sums-repartition-value", "auto.register.schemas"];
    assert_refused(shop(&direct, &manual).await, &parts).await;

    let streams = shop(&direct, &direct).await;
    until_sum(&streams, 1).await;
    streams.close().await.unwrap();
}

#[tokio::test]
async fn an_incompatible_schema_stops_the_application() {
    let other = Schema::avro(ORDER.replace("int", "boolean"));
    for subject in ["shop-sums-changelog-value", "totals-value"] {
        let site = site().await;
        site.registry().register(subject, &other).await.unwrap();
        let streams = start(&site, "shop", totals(builder(&site.config(), &site.config()))).await;
        assert_refused(streams, &[&format!("subject {subject}"), "incompatible"]).await;
    }
}

#[tokio::test]
async fn a_wrong_magic_byte_and_an_unknown_id_are_bad_records() {
    let site = site().await;
    for bytes in [&b"{\"count\": 7}"[..], &[0, 0, 0, 0, 99, 0, 0]] {
        site.send("orders", Standard, bytes).await.unwrap();
    }
    send(&site, 2).await;
    let topology = || totals(builder(&site.config(), &site.config()));
    let error = failure(start(&site, "strict", topology().on_bad_record(|_| Reaction::Stop)).await).await;
    let record = error.bad_record().unwrap();
    assert_eq!((record.stage(), record.position()), (Stage::Deserialization, Some(("orders", 0, 1))));

    let streams = start(&site, "shop", topology()).await;
    until_sum(&streams, 3).await;
    streams.close().await.unwrap();
    let mut dead = site.consumer::<Bytes>("dead", Standard);
    for cause in ["magic byte", "schema id 99"] {
        let letter = next(&mut dead).await.unwrap();
        assert_names(String::from_utf8_lossy(letter.header("__streams.errors.message").unwrap()), &[cause]);
    }
}

#[test]
fn a_result_that_does_not_match_its_schema_is_a_bad_record() {
    let (site, schema) = (Site::start(), order_with(r#"{"name": "note", "type": "string"}"#));
    let app = Builder::new().format::<Order>(Json, Json);
    let values = AvroSerializer::new(&site.config(), schema).unwrap();
    app.stream(&ORDERS).to(&Topic::new("copies").values(values, Json));
    let error = TestDriver::new(app.build().unwrap()).send(&ORDERS, (), order(1)).unwrap_err();
    assert_eq!(error.bad_record().map(|record| record.stage()), Some(Stage::Production), "{error}");
    assert_names(error, &["subject copies-value", "note"]);
}

/// The names follow Kafka's `ProcessorContextUtils.changelogFor` and `KTableImpl.doJoinOnForeignKey`.
#[tokio::test]
async fn subjects_of_internal_topics_have_the_names_of_java() {
    const ITEMS: Topic<Article, Order> = Topic::new("items");
    const STOCK: Topic<Article, Order> = Topic::new("stock");
    let site = Site::start();
    let app = builder(&site.config(), &site.config());
    let (items, stock) = (app.table("items", &ITEMS), app.table("stock", &STOCK));
    let joined = items.join_foreign("fk", stock, |_, item| Article { name: item.article.clone() });
    let joined = joined.map(|(item, _)| item).store("joined");
    joined.clone().group_by(|key, item| (key.clone(), item)).count("groups");
    joined.updates().window(Windows::tumbling(Duration::from_mins(1))).reduce("minutes", |_, _| {});

    let mut driver = TestDriver::new(app.build().unwrap());
    driver.send(&STOCK, Article { name: "tea".to_owned() }, order(9)).unwrap();
    driver.send(&ITEMS, Article { name: "gift".to_owned() }, order(1)).unwrap();
    let subjects = site.registry().subjects().await.unwrap();
    let internal: Vec<&str> = subjects.iter().filter_map(|subject| subject.strip_prefix("test-")).collect();
    let expected = [
        "fk-subscription-registration-topic-fk-key",
        "fk-subscription-registration-topic-key",
        "fk-subscription-registration-topic-pk-key",
        "fk-subscription-registration-topic-vh-value",
        "fk-subscription-response-topic-key",
        "fk-subscription-response-topic-value",
        "groups-changelog-key",
        "groups-repartition-key",
        "groups-repartition-value",
        "items-changelog-key",
        "items-changelog-value",
        "joined-changelog-key",
        "joined-changelog-value",
        "minutes-changelog-key",
        "minutes-changelog-value",
        "stock-changelog-key",
        "stock-changelog-value",
    ];
    assert_eq!(internal, expected);
}

const SEEN: Store<Article, i32> = Store::new("seen");

/// Ignores the errors of its store.
struct Careless;

impl Processor<(), String> for Careless {
    type Key = ();
    type Value = ();

    fn process(&mut self, context: &mut Context<(), ()>, record: Record<(), String>) -> Result<(), BoxError> {
        let _ = context.store(&SEEN).put(&Article { name: record.value }, 1);
        Ok(())
    }
}

#[test]
fn a_processor_cannot_hide_a_fault_of_the_registry() {
    const NAMES: Topic<(), String> = Topic::new("names");
    let site = Site::start();
    for mode in [Mode::Closed, UNAUTHORIZED] {
        let (gate, config) = gated(&site, mode);
        let app = builder(&config, &config);
        app.stream(&NAMES).process(&[&SEEN], || Careless).for_each(|(), ()| {});
        let mut driver = TestDriver::new(app.build().unwrap()).dead_letters("dead");
        assert_eq!(driver.send(&NAMES, (), "tea").unwrap_err().kind(), ErrorKind::Cluster);
        gate.set(Mode::Open);
        driver.crash_and_restore().unwrap();
        let seen = driver.read(&SEEN).unwrap().get(&Article { name: "tea".to_owned() }).unwrap();
        assert_eq!(seen.value, Some(1));
    }
}

#[test]
fn without_a_registry_the_driver_needs_another_format() {
    let mock = Config::new("localhost:9092").set("schema.registry.url", "mock://shop");
    assert_names(AvroDeserializer::new(&mock).unwrap_err(), &["mock://", "klamm dev", "Json"]);

    let mut driver = TestDriver::new(totals(Builder::new().format::<Order>(Json, Json)));
    driver.send(&ORDERS, (), order(1)).unwrap();
    assert_eq!(driver.take(&TOTALS).unwrap(), [("tea".to_owned(), order(1))]);
}
