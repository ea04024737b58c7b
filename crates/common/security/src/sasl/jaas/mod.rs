//! JAAS entries: the login modules of Kafka with their options. They are parsed; no class is ever loaded.
//!
//! ```text
//! entry  org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b";
//! file   KafkaServer { entry entry }; KafkaClient { entry };
//! ```

mod context;
mod parser;
mod tokens;

pub use context::{Context, LoginFile, Module};
pub use parser::{JaasEntry, parse_entries};
pub use tokens::SyntaxFault;
