//! Sample properties files, with the names of Kafka's.

/// Name and text.
pub const FILES: [(&str, &str); 5] = [
    ("server.properties", include_str!("config/server.properties")),
    ("broker.properties", include_str!("config/broker.properties")),
    ("controller.properties", include_str!("config/controller.properties")),
    ("producer.properties", include_str!("config/producer.properties")),
    ("consumer.properties", include_str!("config/consumer.properties")),
];

#[cfg(test)]
mod tests {
    use super::*;
    use klamm_assembly::{Settings, parse_properties};

    #[test]
    fn nodes_start_with_the_sample_files() {
        for (name, text) in FILES {
            let properties = parse_properties(text.as_bytes()).expect(name);
            assert!(!properties.is_empty(), "{name}");
            if properties.contains_key("process.roles") {
                let settings = Settings::from_properties(&properties, &[]);
                assert!(settings.is_ok(), "{name}: {:?}", settings.err().map(|fault| fault.to_string()));
            }
        }
    }
}
