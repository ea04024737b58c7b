//! The type of the records, and its clients: with Avro if there is a Schema Registry, otherwise with JSON.

use klamm_client::registry::{AvroDeserializer, AvroSerializer, Schema};
use klamm_client::{Config, Json, KafkaConsumer, KafkaProducer, Result, Standard};
use serde::{Deserialize, Serialize};

pub const SCHEMA: &str = include_str!("position.avsc");

/// A truck's position, with its sequence number.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Position {
    pub truck: String,
    pub number: i32,
    pub latitude: f64,
    pub longitude: f64,
    pub speed_kmh: i32,
}

/// The key is the truck.
pub type Producer = KafkaProducer<str, Position>;
pub type Consumer = KafkaConsumer<(), Position>;

#[derive(Clone)]
pub struct Clients {
    pub config: Config,
    /// The URL of the registry.
    pub registry: Option<String>,
}

impl Clients {
    /// It registers the schema with its first record.
    pub fn producer(&self) -> Result<Producer> {
        let Some(url) = &self.registry else {
            return Producer::with_serializers(&self.config, Standard, Json);
        };
        let config = self.config.clone().set("schema.registry.url", url);
        Producer::with_serializers(&config, Standard, AvroSerializer::new(&config, Schema::avro(SCHEMA))?)
    }

    /// It fetches the schema of each record by its id, and converts the record to its own schema.
    pub fn consumer(&self, group: &str) -> Result<Consumer> {
        let config = self.config.clone().set("group.id", group).set("auto.offset.reset", "earliest");
        let Some(url) = &self.registry else { return Consumer::with_deserializers(&config, Standard, Json) };
        let config = config.set("schema.registry.url", url);
        let avro = AvroDeserializer::with_reader_schema(&config, Schema::avro(SCHEMA))?;
        Consumer::with_deserializers(&config, Standard, avro)
    }
}
