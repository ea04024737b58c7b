//! Damaged records and files are refused or accepted, and never cause a panic.

use std::path::PathBuf;

use klamm_testing::mutation::Mutator;
use klamm_testing::random::seeds;
use serde_json::{Value, json};

use crate::harness::{Lake, TABLE, UPSERTS, numbered, records, with_lake};

const RECORDS: [&str; 3] = [
    r#"{"n":10,"price":9.99,"paid":true,"name":"kayak","address":{"zip":8001,"city":"Bern"}}"#,
    r#"{"n":9007199254740993,"price":1e2,"name":"7","tags":["a","b"],"lines":[{"n":1},{"n":2.5}]}"#,
    r#"{"n":"12","price":"0.10","paid":"true","name":{"first":1},"tags":[1,null],"address":{"zip":"x"}}"#,
];

/// Whether a column has the value of a field, perhaps as another type.
fn is_same(given: &Value, stored: &Value) -> bool {
    let parsed = |text: &str| serde_json::from_str::<Value>(&text.to_lowercase()).ok();
    match (given, stored) {
        (Value::Object(fields), Value::Object(_) | Value::Null) => {
            fields.iter().all(|(name, field)| is_same(field, &stored[name]))
        }
        (Value::Array(elements), Value::Array(_) | Value::Null) => {
            elements.iter().enumerate().all(|(index, element)| is_same(element, &stored[index]))
        }
        (Value::Number(a), Value::Number(b)) => match (a.as_i64(), b.as_i64()) {
            (Some(integer), None) => b.as_f64().is_some_and(|float| float as i128 == i128::from(integer)),
            (Some(a), Some(b)) => a == b,
            (None, _) => a.as_f64() == b.as_f64(),
        },
        (Value::String(a), Value::String(b)) if a == b => true,
        (Value::String(text), Value::Number(_) | Value::String(_)) => {
            let number = stored.as_f64().or_else(|| stored.as_str()?.parse().ok());
            number.is_some() && text.parse().ok() == number
        }
        (Value::String(text), _) => parsed(text).as_ref() == Some(stored),
        (Value::Number(number), Value::String(text)) => number.as_f64() == text.parse().ok(),
        (_, Value::String(text)) => serde_json::from_str(text).is_ok_and(|inner| is_same(given, &inner)),
        _ => given == stored,
    }
}

#[test]
fn a_damaged_record_is_stored_exactly_or_is_a_bad_one_randomized() {
    let mut totals = [0; 2];
    for seed in seeds(0..6) {
        let mut mutator = Mutator::new(seed);
        let mut values = Vec::new();
        while values.len() < 100 {
            let [valid, other] = [(); 2].map(|()| *mutator.pick(&RECORDS));
            if let Ok(mut value @ Value::Object(_)) =
                serde_json::from_str(&mutator.mutated_text(valid, other))
            {
                value["id"] = values.len().into();
                values.push(value);
            }
        }
        with_lake(async |lake| {
            let mut task = lake.task(&[("errors.tolerance", "all")]).await;
            task.commit(records(0, &values)).await.unwrap();
            let rows = lake.rows().await;
            let rejected = lake.rejected().len();
            assert_eq!(rows.len() + rejected, values.len());
            for row in &rows {
                let given = &values[row["id"].as_u64().unwrap() as usize];
                assert!(is_same(given, row), "{given} has become {row}");
            }
            totals = [totals[0] + rows.len(), totals[1] + rejected];
        });
    }
    assert!(totals.iter().all(|total| *total > 50), "{totals:?}");
}

/// The manifests of the latest snapshot, their list, and its data files and delete files, in this order.
async fn files_in_use(lake: &Lake) -> Vec<PathBuf> {
    let snapshot = lake.metadata().current_snapshot().unwrap().clone();
    let (mut paths, files) = lake.contents(&snapshot).await;
    paths.push(snapshot.manifest_list().to_owned());
    paths.extend(files.iter().map(|file| file.file_path().to_owned()));
    paths.iter().map(|path| path.trim_start_matches("file://").into()).collect()
}

/// Manifests and their lists have random ids, so a seed would not repeat its case. They get an invalid name in their schema.
fn damaged(valid: &[u8], mutator: &mut Mutator) -> Vec<u8> {
    if valid.starts_with(b"Obj") {
        let name = valid.windows(10).position(|bytes| bytes == b"\"manifest_").unwrap() + 1;
        return [&valid[..name], b"+", &valid[name + 1..]].concat();
    }
    let mut bytes = mutator.mutated(valid, valid);
    // With another size, most files would be refused before they are parsed.
    bytes.resize(valid.len(), 0);
    bytes
}

#[test]
fn a_damaged_file_fails_a_commit_without_changing_the_table_randomized() {
    for version in ["2", "3"] {
        with_lake(async |lake| {
            let further = [("iceberg.tables.auto-create-props.format-version", version)];
            let settings = [&UPSERTS[..], &further].concat();
            let mut task = lake.task(&settings).await;
            task.commit(numbered(0..10)).await.unwrap();
            task.commit(records(10, &[json!({"id": 3})])).await.unwrap();
            let metadata = lake.metadata();
            let files = files_in_use(lake).await;
            let mut failures = 0;
            for seed in seeds(200..300) {
                let mut mutator = Mutator::new(seed);
                let path = mutator.pick(&files);
                let valid = std::fs::read(path).unwrap();
                std::fs::write(path, damaged(&valid, &mut mutator)).unwrap();
                let update = records(11, &[json!({"id": 3}), json!({"id": 4})]);
                if lake.task(&settings).await.commit(update).await.is_err() {
                    assert_eq!(lake.metadata(), metadata);
                    failures += 1;
                }
                std::fs::write(path, valid).unwrap();
                lake.state.borrow_mut().tables.insert(TABLE.to_owned(), metadata.clone());
            }
            assert!(failures > 10, "{failures}");
        });
    }
}
