//! Values, columns and partitions.

use iceberg::spec::{Datum, Literal};
use klamm_connect_api::{
    Decimal, Field, Schema, SchemaAndValue, SchemaBuilder, Sink, SinkRecord, Struct, Type, Value,
};
use serde_json::json;

use crate::harness::{Lake, TABLE, record, records, with_lake};

const TOLERANT: (&str, &str) = ("errors.tolerance", "all");

fn with_schema(offset: i64, fields: Vec<(&str, SchemaBuilder, Value)>) -> SinkRecord {
    let (fields, values) =
        fields.into_iter().map(|(name, schema, value)| (Field::new(name, schema), value)).unzip();
    let schema = Schema::required(Type::Struct(fields));
    record(0, offset, SchemaAndValue::NULL, SchemaAndValue::new(&schema, Struct::new(schema.clone(), values)))
}

/// Creates the table with optional columns of these types.
fn create(lake: &Lake, columns: &[(&str, &str)]) {
    let fields: Vec<_> = (1..)
        .zip(columns)
        .map(|(id, (name, kind))| json!({"id": id, "name": name, "type": kind, "required": false}))
        .collect();
    let request = json!({"name": "orders", "schema": {"type": "struct", "schema-id": 0, "fields": fields}});
    lake.state.borrow_mut().create("shop", request);
}

#[test]
fn types_are_inferred_from_all_records_before_the_commit() {
    with_lake(async |lake| {
        let mut task = lake.task(&[]).await;
        let values = [
            json!({"id": 1, "price": 10, "tags": [], "items": [], "none": null}),
            json!({"id": 2, "price": 9.99, "tags": ["a"], "items": [{"n": 1}, {"n": 2, "ok": true}]}),
        ];
        for (offset, value) in (0..).zip(&values) {
            task.sink.put(records(offset, std::slice::from_ref(value))).await.unwrap();
        }
        task.sink.finish().await.unwrap();
        let columns = [
            "id long",
            "price double",
            "tags.element string",
            "items.element.n long",
            "items.element.ok boolean",
        ];
        assert_eq!(lake.columns(), columns.map(str::to_owned).into());
        assert_eq!(
            lake.rows().await,
            [json!({"id": 1, "price": 10.0, "tags": [], "items": []}), values[1].clone()]
        );
    });
}

#[test]
fn a_value_is_stored_exactly_or_not_at_all() {
    let null = json!(null);
    for (kind, cases) in [
        (
            "long",
            vec![(json!(9.99), &null), (json!("x"), &null), (json!(9.0), &json!(9)), (json!(1e17), &null)],
        ),
        ("int", vec![(json!(1_i64 << 31), &null), (json!("-7"), &json!(-7)), (json!(true), &null)]),
        ("float", vec![(json!(0.5), &json!(0.5)), (json!(16_777_217), &null), (json!(0.123_456_789), &null)]),
        ("double", vec![(json!((1_i64 << 53) + 1), &null), (json!("0.1"), &json!(0.1))]),
        ("decimal(4,2)", vec![(json!(9.99), &json!("9.99")), (json!(9.999), &null), (json!(100), &null)]),
        ("boolean", vec![(json!("TRUE"), &json!(true)), (json!("yes"), &null), (json!(1), &null)]),
        ("string", vec![(json!(1.5), &json!("1.5")), (json!({"a": [1]}), &json!(r#"{"a":[1]}"#))]),
        ("date", vec![(json!("2026-03-01"), &json!("2026-03-01")), (json!("2026-03-01T10:00"), &null)]),
        ("time", vec![(json!(1500), &json!("00:00:01.500")), (json!(86_400_000), &null), (json!(-1), &null)]),
        (
            "timestamp",
            vec![(json!(1), &json!("1970-01-01T00:00:00.001")), (json!("2026-03-01T10:00:00+02:00"), &null)],
        ),
        (
            "timestamptz",
            vec![
                (json!("2026-03-01T10:00:00+02:00"), &json!("2026-03-01T08:00:00+00:00")),
                (json!("2026-03-01T10:00:00.0000001Z"), &null),
                (json!(i64::MAX / 2), &null),
            ],
        ),
        ("uuid", vec![(json!("1-2-3"), &null)]),
        ("fixed[2]", vec![(json!("AAAA"), &null)]),
    ] {
        with_lake(async |lake| {
            create(lake, &[("id", "long"), ("it", kind)]);
            let mut task = lake.task(&[TOLERANT, ("iceberg.tables.evolve-schema-enabled", "false")]).await;
            let values: Vec<_> =
                cases.iter().enumerate().map(|(id, (value, _))| json!({"id": id, "it": value})).collect();
            task.commit(records(0, &values)).await.unwrap();
            let stored = cases.iter().enumerate().filter(|(_, (_, stored))| !stored.is_null());
            let expected: Vec<_> = stored.map(|(id, (_, stored))| json!({"id": id, "it": stored})).collect();
            assert_eq!(lake.rows().await, expected, "{kind}");
            let rejected = lake.rejected();
            assert_eq!(rejected.len() + expected.len(), cases.len());
            assert!(
                rejected
                    .iter()
                    .all(|it| it.contains(r#"column "it" has the type"#) && it.contains("value of type"))
            );
        });
    }
}

#[test]
fn debeziums_types_become_times_unless_the_table_has_other_columns() {
    let named = |kind, name: &str| SchemaBuilder::new(kind).named(&format!("io.debezium.time.{name}"));
    let event = || {
        vec![with_schema(
            0,
            vec![
                ("day", named(Type::Int32, "Date"), 1.into()),
                ("at", named(Type::Int64, "MicroTimestamp"), 1_000_001_i64.into()),
                ("zoned", named(Type::String, "ZonedTimestamp"), "1970-01-01T01:00:00.000002+01:00".into()),
                ("total", SchemaBuilder::decimal(2), Decimal::new(999, 2).into()),
            ],
        )]
    };
    with_lake(async |lake| {
        lake.task(&[]).await.commit(event()).await.unwrap();
        let times = json!({
            "day": "1970-01-02", "at": "1970-01-01T00:00:01.000001", "zoned": "1970-01-01T00:00:00.000002+00:00", "total": "9.99",
        });
        assert_eq!(lake.rows().await, [times]);
    });
    with_lake(async |lake| {
        create(lake, &[("day", "int"), ("at", "long"), ("zoned", "string"), ("total", "double")]);
        lake.task(&[]).await.commit(event()).await.unwrap();
        let plain =
            json!({"day": 1, "at": 1_000_001, "zoned": "1970-01-01T01:00:00.000002+01:00", "total": 9.99});
        assert_eq!(lake.rows().await, [plain]);
    });
}

#[test]
fn columns_are_added_widened_and_made_optional() {
    with_lake(async |lake| {
        let of = SchemaBuilder::new;
        let first =
            with_schema(0, vec![("id", of(Type::Int32), 1.into()), ("old", of(Type::String), "a".into())]);
        let wide = ("id", of(Type::Int64), (1_i64 << 40).into());
        let second = with_schema(1, vec![wide, ("new", of(Type::Boolean).optional(), Value::Null)]);
        lake.task(&[("iceberg.tables.default-partition-by", "id")])
            .await
            .commit(vec![first, second])
            .await
            .unwrap();
        assert_eq!(lake.columns(), ["id long!", "new boolean", "old string"].map(str::to_owned).into());
        assert_eq!(lake.rows().await, [json!({"id": 1, "old": "a"}), json!({"id": 1_i64 << 40})]);
    });
}

#[test]
fn a_field_without_a_column_is_never_dropped_silently() {
    with_lake(async |lake| {
        let limited = [TOLERANT, ("klamm.iceberg.columns.max", "3")];
        let values = [json!({"id": 0}), json!({"id": 1, "a": 1, "b": 1, "c": 1}), json!({"id": 2, "d": 1})];
        lake.task(&limited).await.commit(records(0, &values)).await.unwrap();
        assert_eq!(lake.rows().await, [values[0].clone(), values[2].clone()]);
        assert!(lake.rejected()[0].contains("klamm.iceberg.columns.max"));
        let fixed = [
            ("iceberg.tables.evolve-schema-enabled", "false"),
            ("iceberg.tables.schema-case-insensitive", "true"),
        ];
        let mut task = lake.task(&fixed).await;
        task.commit(records(3, &[json!({"ID": 3, "e": 1})])).await.unwrap();
        assert!(task.warnings().contains(r#"the field "e" has no column"#));
        assert_eq!(lake.ids(TABLE).await, [0, 2, 3]);
    });
}

#[test]
fn partitions_are_those_of_the_specification() {
    with_lake(async |lake| {
        let partitioned =
            [("iceberg.tables.default-partition-by", "bucket(id,1000),day(a),month(b),truncate(s,2),to.x")];
        let value = json!({"id": 34, "a": "1969-12-30T23:59:59.5Z", "b": "1969-12-31T00:00:00Z", "s": "äöü", "to": {"x": 7}});
        lake.task(&partitioned).await.commit(records(0, &[value])).await.unwrap();
        // The specification has the hash 2017239379 for 34.
        let expected =
            [Literal::int(379), Literal::date(-2), Literal::int(-1), Literal::string("äö"), Literal::long(7)];
        assert_eq!(lake.files().await[0].partition().fields(), expected.map(Some));
    });
}

#[test]
fn the_bounds_of_a_file_include_its_long_texts() {
    with_lake(async |lake| {
        let small_groups = [("iceberg.tables.write-props.write.parquet.row-group-size-bytes", "1")];
        let text = |id| if id < 30_000 { "m".to_owned() } else { "z".repeat(3000) };
        let values: Vec<_> = (0..30_001).map(|id| json!({"s": text(id), "n": id})).collect();
        lake.task(&small_groups).await.commit(records(0, &values)).await.unwrap();
        let file = &lake.files().await[0];
        let id = lake.metadata().current_schema().field_id_by_name("s").unwrap();
        assert!(file.split_offsets().unwrap().len() > 1);
        assert_eq!(file.upper_bounds()[&id], Datum::string("z".repeat(15) + "{"));
    });
}

#[test]
fn a_full_buffer_is_uploaded_before_the_commit() {
    with_lake(async |lake| {
        let small = [("klamm.buffer.bytes", "1048576"), ("iceberg.tables.default-partition-by", "part")];
        let mut task = lake.task(&small).await;
        let values: Vec<_> =
            (0..2000).map(|id| json!({"id": id, "part": id % 3, "text": "x".repeat(1000)})).collect();
        task.sink.put(records(0, &values)).await.unwrap();
        assert!(std::fs::read_dir(lake.folder.path().join(TABLE).join("data")).unwrap().count() > 3);
        assert_eq!((lake.metadata().snapshots().len(), task.flush(2000).await), (0, Some(0)));
        task.sink.finish().await.unwrap();
        assert_eq!(lake.rows().await, values);
    });
}

#[test]
fn a_record_that_would_damage_the_schema_is_a_bad_one() {
    with_lake(async |lake| {
        let deep = (0..45).fold(json!(1), |inner, _| json!({"in": inner}));
        let wide = serde_json::Map::from_iter((0..900).map(|number| (format!("f{number}"), json!(1))));
        let good = json!({"id": 1, "a.b": 1, "list": [wide]});
        let many = json!({"list": vec![json!({}); 10_000]});
        let bad =
            [(deep, "30 levels"), (json!({"a": {"b": 1}}), "a.b"), (json!({"ID": 1}), "case-insensitive")];
        let bad = [&bad[..], &[(json!({"id_bucket": 1}), "partition field"), (many, "klamm.buffer.bytes")]]
            .concat();
        let values: Vec<_> = [good].into_iter().chain(bad.iter().map(|(value, _)| value.clone())).collect();
        let settings = [
            TOLERANT,
            ("iceberg.tables.default-partition-by", "bucket(id,2)"),
            ("klamm.buffer.bytes", "9000000"),
        ];
        lake.task(&settings).await.commit(records(0, &values)).await.unwrap();
        let rejected = lake.rejected();
        assert!(
            rejected.len() == 5 && rejected.iter().zip(&bad).all(|(it, (_, part))| it.contains(part)),
            "{rejected:?}"
        );
        assert_eq!(lake.columns().len(), 902);
    });
}

#[test]
fn another_task_may_widen_the_partition_column_meanwhile() {
    with_lake(async |lake| {
        let settings = [("iceberg.tables.default-partition-by", "id")];
        let mut task = lake.task(&settings).await;
        task.sink
            .put(vec![with_schema(0, vec![("id", SchemaBuilder::new(Type::Int32), 1.into())])])
            .await
            .unwrap();
        let wide = record(1, 0, SchemaAndValue::NULL, crate::harness::plain(&json!({"id": 1_i64 << 40})));
        lake.task(&settings).await.commit(vec![wide]).await.unwrap();
        task.sink.finish().await.unwrap();
        assert_eq!(lake.ids(TABLE).await, [1, 1 << 40]);
    });
}
