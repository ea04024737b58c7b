//! JSON Schema and Protobuf. The console tools, which interop/schemas/serializers compares with Confluent's, write the same bytes.

use klamm_client::registry::{
    self, JsonSchemaDeserializer, JsonSchemaSerializer, ProtobufDeserializer, ProtobufSerializer, Schema,
};
use klamm_client::{ErrorKind, Standard};

use super::{Order, Site, assert_names, order};

const JSON: &str =
    r#"{"title": "Order", "type": "object", "properties": {"count": {"type": "integer", "minimum": 1}}}"#;
const PROTO: &str = r#"syntax = "proto3";
package shop;
message Shelf { string name = 1; }
message Order { message Line { string article = 1; int32 count = 2; } }"#;

#[derive(Clone, PartialEq, prost::Message)]
struct Line {
    #[prost(string, tag = "1")]
    article: String,
    #[prost(int32, tag = "2")]
    count: i32,
}

#[tokio::test]
async fn json_is_validated() {
    let site = Site::start();
    let orders = JsonSchemaSerializer::new(&site.config(), Schema::json(JSON)).unwrap();
    let error = site.send("orders", orders.clone(), &order(0)).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Serialization);
    assert_names(error, &["subject orders-value", "count"]);

    let (schema, line) = (format!("value.schema={JSON}"), r#"{"article":"tea","count":2}"#);
    assert_eq!(site.tool("kafka-json-schema-console-producer --topic orders", &[&schema], line).0, 0);
    let bytes: Vec<u8> = site.first("orders", Standard).await.unwrap();
    assert_eq!(bytes, [b"\0\0\0\0\x01", line.as_bytes()].concat());
    assert_eq!(registry::serialize(&orders, "orders", &order(2)).await.unwrap(), bytes);
    let read: Order =
        site.first("orders", JsonSchemaDeserializer::new(&site.config()).unwrap()).await.unwrap();
    assert_eq!(read, order(2));
}

#[tokio::test]
async fn protobuf_has_the_indexes_of_its_message() {
    let site = Site::start();
    let (config, line) = (site.config(), Line { article: "tea".to_owned(), count: 2 });
    assert_names(
        ProtobufSerializer::new(&config, Schema::protobuf(PROTO), "shop.Cart").unwrap_err(),
        &["shop.Cart"],
    );

    let properties = [&format!("value.schema={PROTO}"), "value.schema.full.name=shop.Order.Line"];
    let produced = site.tool(
        "kafka-protobuf-console-producer --topic lines",
        &properties,
        r#"{"article":"tea","count":2}"#,
    );
    assert_eq!(produced.0, 0, "{produced:?}");
    let bytes: Vec<u8> = site.first("lines", Standard).await.unwrap();
    assert_eq!(bytes, b"\0\0\0\0\x01\x04\x02\x00\x0a\x03tea\x10\x02");
    for config in [config.clone(), config.clone().set("use.latest.version", true)] {
        let lines = ProtobufSerializer::new(&config, Schema::protobuf(PROTO), "shop.Order.Line").unwrap();
        assert_eq!(registry::serialize(&lines, "lines", &line).await.unwrap(), bytes);
    }

    assert_eq!(site.first::<Line>("lines", ProtobufDeserializer::new(&config).unwrap()).await.unwrap(), line);
    let only = |name| ProtobufDeserializer::for_message(&config, name).unwrap();
    assert_eq!(site.first::<Line>("lines", only("shop.Order.Line")).await.unwrap(), line);
    assert_names(
        site.first::<Line>("lines", only("shop.Shelf")).await.unwrap_err(),
        &["is shop.Order.Line, not shop.Shelf"],
    );
}
