//! Parses 28 texts for one property of each kind and compares value or message with Kafka's.

use klamm_config::definition::Definition;
use klamm_config::value::Value;
use klamm_settings::table;

const OUTCOMES: &str = include_str!("../data/kafka-4.4.0-values.tsv");

fn row_of(resource: &str, name: &str) -> &'static Definition {
    let table = match resource {
        "broker" => table::broker(),
        "dynamic" => table::broker_dynamic_only(),
        "topic" => table::topic(),
        "group" => table::group(),
        "client-metrics" => table::client_metrics(),
        other => panic!("no resource {other}"),
    };
    table.get(name).unwrap_or_else(|| panic!("no {resource} property {name}"))
}

#[test]
fn every_text_is_accepted_or_refused_as_by_kafka() {
    let mut row = None;
    let mut different = Vec::new();
    let mut tried = 0;
    for line in OUTCOMES.lines() {
        let parts: Vec<&str> = line.split('\t').collect();
        match parts[..] {
            ["", text, outcome] => {
                let row: &Definition = row.expect("a property comes first");
                let ours = match Value::parse(row, text) {
                    // As Kafka prints a password.
                    Ok(_) if row.sensitive() => "= [hidden]".to_string(),
                    Ok(value) => format!("= {}", value.to_text().unwrap_or_default()),
                    Err(fault) => format!("! {fault}"),
                };
                if ours != outcome {
                    different.push(format!("{} {text:?}\n  klamm {ours}\n  kafka {outcome}", row.name));
                }
                tried += 1;
            }
            [resource, name] => row = Some(row_of(resource, name)),
            _ => panic!("{line}"),
        }
    }
    assert!(different.is_empty(), "{} differ:\n{}", different.len(), different.join("\n"));
    assert!(tried > 1500, "texts tried: {tried}");
}
