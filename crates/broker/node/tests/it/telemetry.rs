//! Metrics of clients through frames: subscriptions, Kafka's rules for pushes, and the limits of the receiver.

use bytes::BytesMut;
use klamm_base::{ErrorCode, Uuid};
use klamm_node::api::telemetry::otlp::{self, PushLimits};
use klamm_node::{Services, TelemetryMetrics};
use klamm_records::codec::compress;
use klamm_records::{Compression, CompressionType, Scratch};
use klamm_sim::{Client, SimNode};
use klamm_wire::{
    ApiKey, ApiVersionsRequest, ApiVersionsResponse, GetTelemetrySubscriptionsRequest,
    GetTelemetrySubscriptionsResponse, PushTelemetryRequest, Request,
};

use crate::configs::alter;

const SUBSCRIPTION: i8 = 16;
const ON: (&str, &str) = ("klamm.telemetry.receiver", "on");

/// A Protobuf field with a length.
fn field(number: u8, parts: &[&[u8]]) -> Vec<u8> {
    let (content, mut out) = (parts.concat(), vec![number << 3 | 2]);
    let mut len = content.len();
    while len > 127 {
        out.push(len as u8 | 128);
        len >>= 7;
    }
    [out, vec![len as u8], content].concat()
}

fn attribute(number: u8, key: &str, value: &str) -> Vec<u8> {
    field(number, &[&field(1, &[key.as_bytes()]), &field(2, &[&field(1, &[value.as_bytes()])])])
}

fn fixed(number: u8, bits: u64) -> Vec<u8> {
    [&[number << 3 | 1], &bits.to_le_bytes()[..]].concat()
}

/// A sum with one data point; temporality 1 is an increase, 2 a total.
fn sum(name: &str, temporality: u8, attributes: &[(&str, &str)], value: f64) -> Vec<u8> {
    let attributes = Vec::from_iter(attributes.iter().flat_map(|(key, value)| attribute(7, key, value)));
    let point = field(1, &[&attributes, &fixed(4, value.to_bits())]);
    field(2, &[&field(1, &[name.as_bytes()]), &field(7, &[&point, &[2 << 3, temporality]])])
}

/// `MetricsData` with one resource.
fn data(metrics: &[Vec<u8>]) -> Vec<u8> {
    field(1, &[&field(1, &[&attribute(1, "group_id", "g")]), &field(2, &[&metrics.concat()])])
}

struct Receiver {
    sim: SimNode,
    client: Client,
}

impl Receiver {
    fn new(overrides: &[(&str, &str)]) -> Receiver {
        let sim = SimNode::started(1, overrides);
        Receiver { client: Client::new(&sim).with_client_id("shop"), sim }
    }

    /// With a subscription to all metrics, once a second.
    fn subscribed(overrides: &[(&str, &str)]) -> Receiver {
        let mut receiver = Receiver::new(&[overrides, &[ON]].concat());
        receiver.subscribe("all", &[("metrics", "*"), ("interval.ms", "1000")]);
        receiver
    }

    fn subscribe(&mut self, name: &str, configs: &[(&str, &str)]) {
        for (key, value) in configs {
            assert_eq!(
                alter(&mut self.sim, &mut self.client, SUBSCRIPTION, name, key, Some(value)),
                ErrorCode::None
            );
        }
    }

    fn call<Q: Request>(&mut self, version: i16, request: &Q) -> Q::Response {
        self.client.call(&mut self.sim, Q::KEY, version, request)
    }

    fn is_advertised(&mut self) -> bool {
        self.greet("klamm").api_keys.iter().any(|api| api.api_key == ApiKey::PushTelemetry.key())
    }

    /// Names the software of the connection.
    fn greet(&mut self, software: &str) -> ApiVersionsResponse {
        let request = ApiVersionsRequest {
            client_software_name: software.to_owned(),
            client_software_version: "1.2".to_owned(),
            ..Default::default()
        };
        self.call(3, &request)
    }

    fn ask(&mut self, client_instance_id: Uuid) -> GetTelemetrySubscriptionsResponse {
        self.call(0, &GetTelemetrySubscriptionsRequest { client_instance_id })
    }

    fn push(&mut self, request: &PushTelemetryRequest) -> ErrorCode {
        ErrorCode::from_code(self.call(0, request).error_code)
    }

    /// The push of a new client.
    fn first_push(&mut self, metrics: &[u8]) -> PushTelemetryRequest {
        let GetTelemetrySubscriptionsResponse { client_instance_id, subscription_id, .. } =
            self.ask(Uuid::ZERO);
        PushTelemetryRequest {
            client_instance_id,
            subscription_id,
            metrics: metrics.to_vec().into(),
            ..Default::default()
        }
    }

    fn metrics(&self) -> TelemetryMetrics {
        Services(self.sim.node()).telemetry(self.sim.now)
    }

    fn series(&self) -> Vec<String> {
        let clients = self.metrics().clients;
        clients
            .iter()
            .flat_map(|client| client.series.iter())
            .map(|it| format!("{} {:?} {}", it.name, it.labels, it.value))
            .collect()
    }
}

#[test]
fn the_apis_are_advertised_when_the_metrics_are_wanted_and_can_be_read() {
    let listener = ("klamm.http.listener", ":0");
    let cases: [(&[_], _); 4] = [
        (&[], [false, false]),
        (&[listener], [false, true]),
        (&[ON], [true, true]),
        (&[listener, ("klamm.telemetry.receiver", "off")], [false, false]),
    ];
    for (overrides, expected) in cases {
        let mut receiver = Receiver::new(overrides);
        let before = receiver.is_advertised();
        receiver.subscribe("all", &[("metrics", "*")]);
        receiver.sim.kill();
        receiver.sim.start().expect("starts");
        receiver.client = Client::new(&receiver.sim);
        assert_eq!([before, receiver.is_advertised()], expected, "{overrides:?}");
        assert_eq!(
            receiver.ask(Uuid::ZERO).requested_metrics.len(),
            usize::from(expected[1]),
            "{overrides:?}"
        );
    }
}

#[test]
fn a_client_gets_all_subscriptions_that_match_and_pushes_only_those() {
    let mut receiver = Receiver::new(&[ON]);
    receiver.is_advertised();
    receiver.subscribe("a", &[("metrics", "a.,b."), ("match", "client_id=sh.*,client_software_name=klamm")]);
    receiver.subscribe(
        "b",
        &[("metrics", "b.,c."), ("interval.ms", "2000"), ("match", r"client_software_version=1\.\d")],
    );
    receiver
        .subscribe("part of the id", &[("metrics", "d."), ("interval.ms", "100"), ("match", "client_id=sh")]);
    receiver.subscribe("only in Java", &[("metrics", "e."), ("match", "client_id=(?!x).*")]);
    let told = receiver.ask(Uuid::ZERO);
    assert_eq!(
        (told.requested_metrics, told.push_interval_ms),
        (["a.", "b.", "c."].map(String::from).to_vec(), 2_000)
    );
    let push = receiver.first_push(&data(&[sum("a.x", 2, &[], 1.0), sum("d.x", 2, &[], 2.0)]));
    assert_eq!(receiver.push(&push), ErrorCode::None);
    assert_eq!(receiver.series(), [r#"kafka_client_a_x [("group_id", "g")] 1"#]);

    receiver.subscribe("b", &[("interval.ms", "3000")]);
    assert_eq!(receiver.push(&push), ErrorCode::UnknownSubscriptionId);
    let told = receiver.ask(push.client_instance_id);
    assert_eq!(told.push_interval_ms, 3_000);
    receiver.sim.advance(3_000);
    let (subscription_id, compression_type) = (told.subscription_id, CompressionType::Zstd as i8);
    let empty =
        PushTelemetryRequest { subscription_id, compression_type, metrics: Default::default(), ..push };
    assert_eq!((receiver.push(&empty), receiver.series().len()), (ErrorCode::None, 0));
}

#[test]
fn each_software_is_asked_in_a_way_that_it_handles() {
    let many = Vec::from_iter((0..1_000).map(|n| format!("m{n}"))).join(",");
    let some = "org.apache.kafka.producer.,shop.";
    let cases: [(_, _, &[&str], _); 7] = [
        ("librdkafka", some, &["shop.", "org.apache.kafka."], CompressionType::Zstd),
        ("an-application", "shop.", &["shop.", "org.apache.kafka."], CompressionType::Zstd),
        ("librdkafka", &many, &["*"], CompressionType::Zstd),
        ("librdkafka", "*", &["*"], CompressionType::Zstd),
        ("librdkafka", "", &[], CompressionType::Zstd),
        ("apache-kafka-java", some, &["org.apache.kafka.producer.", "shop."], CompressionType::Gzip),
        ("kgo", "*", &[""], CompressionType::Zstd),
    ];
    for (software, metrics, expected, codec) in cases {
        let mut receiver = Receiver::new(&[ON]);
        receiver.subscribe("s", &[("metrics", metrics)]);
        receiver.greet(software);
        let told = receiver.ask(Uuid::ZERO);
        assert_eq!(told.requested_metrics, expected, "{software}");
        assert_eq!(told.accepted_compression_types[0], codec as i8, "{software}");
    }
}

#[test]
fn only_subscribed_metrics_are_kept_of_a_client_that_was_asked_for_more() {
    let mut receiver = Receiver::new(&[ON]);
    receiver.subscribe("s", &[("metrics", "org.apache.kafka.a")]);
    receiver.greet("librdkafka");
    let metrics = [sum("org.apache.kafka.a", 2, &[], 1.0), sum("org.apache.kafka.b", 2, &[], 2.0)];
    let push = receiver.first_push(&data(&metrics));
    assert_eq!(receiver.push(&push), ErrorCode::None);
    assert_eq!(receiver.series(), [r#"kafka_client_a [("group_id", "g")] 1"#]);
}

#[test]
fn pushes_follow_kafkas_rules() {
    let mut receiver = Receiver::subscribed(&[("telemetry.max.bytes", "200")]);
    let push = receiver.first_push(&data(&[sum("increase", 1, &[], 2.0), sum("total", 2, &[], 2.0)]));
    assert_eq!(receiver.ask(push.client_instance_id).error_code, ErrorCode::ThrottlingQuotaExceeded.code());
    assert_eq!(
        [receiver.push(&push), receiver.push(&push)],
        [ErrorCode::None, ErrorCode::ThrottlingQuotaExceeded]
    );
    let changed = |change: fn(&mut PushTelemetryRequest)| {
        let mut push = push.clone();
        change(&mut push);
        push
    };
    for (refused, error) in [
        (changed(|it| it.client_instance_id = Uuid::ZERO), ErrorCode::InvalidRequest),
        (changed(|it| it.subscription_id ^= 1), ErrorCode::UnknownSubscriptionId),
        (changed(|it| it.compression_type = 9), ErrorCode::UnsupportedCompressionType),
        (changed(|it| it.metrics = vec![0; 201].into()), ErrorCode::TelemetryTooLarge),
        (changed(|it| it.compression_type = 1), ErrorCode::InvalidRecord),
        (changed(|it| it.metrics.truncate(30)), ErrorCode::InvalidRecord),
    ] {
        receiver.sim.advance(1_000);
        assert_eq!(receiver.push(&refused), error);
    }
    assert_eq!(
        receiver.push(&changed(|it| it.terminating = true)),
        ErrorCode::None,
        "the last one may be early"
    );
    receiver.sim.advance(59_000);
    assert_eq!(receiver.push(&push), ErrorCode::InvalidRequest);
    let values = receiver.metrics().clients[0].series.iter().map(|it| it.value).collect::<Vec<_>>();
    assert_eq!(values, [4.0, 2.0]);
    receiver.sim.advance(60_000);
    assert_eq!((receiver.metrics().instances, receiver.metrics().bytes), (0, 0));
}

#[test]
fn only_its_principal_can_push_for_a_client() {
    let mut receiver = Receiver::subscribed(&[]);
    let push = receiver.first_push(&data(&[sum("a", 2, &[], 1.0)]));
    let connection = receiver.sim.connect();
    connection.authenticated(klamm_node::Principal::user("other"));
    receiver.client = Client::on(connection);
    assert_eq!(receiver.push(&push), ErrorCode::InvalidRequest);
}

/// CVE-2026-111073
#[test]
fn decompression_stops_at_the_limit() {
    let mut receiver = Receiver::subscribed(&[("telemetry.max.bytes", "100000")]);
    for codec in [CompressionType::Gzip, CompressionType::Snappy, CompressionType::Lz4, CompressionType::Zstd]
    {
        for (padding, error) in [(99_000, ErrorCode::None), (100_000, ErrorCode::InvalidRecord)] {
            let plain = [data(&[sum("a", 2, &[], 1.0)]), field(15, &[&vec![0; padding]])].concat();
            let mut packed = BytesMut::new();
            compress(Compression::of(codec), &plain, &mut Scratch::new(), &mut packed);
            let push = PushTelemetryRequest { compression_type: codec as i8, ..receiver.first_push(&packed) };
            assert_eq!(receiver.push(&push), error, "{codec:?}");
        }
    }
    // A zstd frame of 20,000 blocks, each of which repeats a byte 128 Ki times: 2.6 GB.
    let bomb = [&[0x28, 0xb5, 0x2f, 0xfd, 0, 0x38][..], &[2, 0, 0x10, 0].repeat(20_000), &[1, 0, 0]].concat();
    let push =
        PushTelemetryRequest { compression_type: CompressionType::Zstd as i8, ..receiver.first_push(&bomb) };
    assert_eq!(receiver.push(&push), ErrorCode::InvalidRecord);
    assert_eq!((receiver.metrics().counts.invalid_pushes, receiver.series().len()), (5, 4));
}

#[test]
fn clients_series_and_memory_are_limited() {
    let many = |count, text: &str| {
        data(&Vec::from_iter((0..count).map(|n| sum(&format!("m{n}"), 2, &[("a", text)], 1.0))))
    };
    let limits = [
        ("klamm.telemetry.max.clients", "3"),
        ("klamm.telemetry.max.series", "7"),
        ("klamm.telemetry.max.series.per.client", "5"),
    ];
    let mut receiver = Receiver::subscribed(&limits);
    for _ in 0..2 {
        let push = receiver.first_push(&many(6, "x"));
        assert_eq!(receiver.push(&push), ErrorCode::None);
    }
    (0..10).for_each(|_| drop(receiver.ask(Uuid::ZERO)));
    let metrics = receiver.metrics();
    assert_eq!((metrics.instances, receiver.series().len(), metrics.counts.dropped_series), (3, 7, 5));

    let mut receiver = Receiver::subscribed(&[("klamm.telemetry.memory.max.bytes", "65536")]);
    for _ in 0..3 {
        let push = receiver.first_push(&many(50, &"x".repeat(1_000)));
        assert_eq!(receiver.push(&push), ErrorCode::None);
    }
    let metrics = receiver.metrics();
    assert!(
        (64_000..=65_536).contains(&metrics.bytes) && metrics.counts.dropped_series > 0,
        "{}",
        metrics.bytes
    );
}

#[test]
fn texts_of_clients_become_valid_names_and_unique_labels() {
    let attributes = [
        ("__name__", "n"),
        ("client_id", "other"),
        ("a.b", "1"),
        ("a-b", "2\n\r"),
        ("9", "x"),
        ("empty", ""),
        ("group_id", "h"),
    ];
    let histogram = field(1, &[&attribute(9, "a", "b"), &fixed(4, 3), &fixed(5, 4.5_f64.to_bits())]);
    let metrics = [
        sum("org.apache.kafka.producer.x y{", 2, &attributes, 1.0),
        sum("producer.x.y.", 2, &attributes, 2.0),
        sum("average", 2, &[], f64::NAN),
        sum(&"x".repeat(256), 2, &[], 1.0),
        field(2, &[&field(1, &[b"whole"]), &field(5, &[&field(1, &[&fixed(6, (-7_i64).cast_unsigned())])])]),
        field(2, &[&field(1, &[b"latency"]), &field(9, &[&histogram])]),
    ];
    let push = otlp::read(&data(&metrics), &|_| true, PushLimits { series_max: 99, bytes_max: 99_999 })
        .expect("valid");
    let shown = push
        .samples
        .iter()
        .map(|it| format!("{} {:?} {}", it.series.name, it.series.labels, it.series.value));
    let expected = [
        r#"kafka_client_latency_count [("a", "b"), ("group_id", "g")] 3"#,
        r#"kafka_client_latency_sum [("a", "b"), ("group_id", "g")] 4.5"#,
        r#"kafka_client_producer_x_y_ [("a_b", "2  "), ("group_id", "h"), ("name__", "n")] 1"#,
        r#"kafka_client_whole [("group_id", "g")] -7"#,
    ];
    assert_eq!((Vec::from_iter(shown), push.dropped), (expected.map(String::from).to_vec(), 1));
}

#[test]
fn one_push_with_long_labels_leaves_memory_for_others() {
    let mut receiver = Receiver::subscribed(&[]);
    let (key, value) = ("k".repeat(250), "v".repeat(250));
    let labels = Vec::from_iter((0..31).flat_map(|n| attribute(1, &format!("{key}{n}"), &value)));
    let metrics = Vec::from_iter((0..2_000).flat_map(|n| sum(&format!("m{n}"), 2, &[], 1.0)));
    let push = receiver.first_push(&field(1, &[&field(1, &[&labels]), &field(2, &[&metrics])]));
    assert_eq!(receiver.push(&push), ErrorCode::None);
    assert!((2_000_000..=2_048_000).contains(&receiver.metrics().bytes), "{}", receiver.metrics().bytes);
}

#[test]
fn values_end_while_the_pushes_of_their_client_are_refused() {
    let mut receiver = Receiver::subscribed(&[]);
    let push = receiver.first_push(&data(&[sum("a", 2, &[], 1.0)]));
    assert_eq!(receiver.push(&push), ErrorCode::None);
    let damaged = PushTelemetryRequest { metrics: vec![0xff].into(), ..push };
    for series in [1, 1, 0] {
        receiver.sim.advance(25_000);
        assert_eq!((receiver.push(&damaged), receiver.series().len()), (ErrorCode::InvalidRecord, series));
    }
}
