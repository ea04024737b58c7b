//! What most scripts begin with.

use klamm_base::Uuid;
use klamm_wire::{ApiKey, FetchRequest, FetchResponse, ProduceRequest, ProduceResponse};

use crate::calls;
use crate::{Client, SimNode};

/// A running node, a client, and one topic.
pub struct Script {
    pub sim: SimNode,
    pub client: Client,
    pub topic_id: Uuid,
}

impl Script {
    pub fn with_topic(name: &str, partitions: i32) -> Script {
        Script::with_configs(name, partitions, &[])
    }

    pub fn with_configs(name: &str, partitions: i32, configs: &[(&str, &str)]) -> Script {
        let mut sim = SimNode::started(1, &[]);
        let mut client = Client::new(&sim);
        let topic_id = calls::create_topic(&mut sim, &mut client, name, partitions, configs);
        Script { sim, client, topic_id }
    }

    pub fn delete_topic(&mut self, name: &str) {
        calls::delete_topic(&mut self.sim, &mut self.client, name);
    }

    pub fn produce(&mut self, request: &ProduceRequest) -> ProduceResponse {
        self.client.call(&mut self.sim, ApiKey::Produce, 12, request)
    }

    pub fn fetch(&mut self, request: &FetchRequest) -> FetchResponse {
        self.client.call(&mut self.sim, ApiKey::Fetch, 12, request)
    }
}
