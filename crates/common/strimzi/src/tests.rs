//! Resources as people and `kubectl` write them.

use super::*;

fn resource(value: &str) -> String {
    format!(
        "kind: Secret\nitems:\n- a\n---\n# Orders\nkind: KafkaConnector\nmetadata:\n  labels: {{a: b}}\n  \
         name: orders\nspec:\n  class: Sink\n  state: stopped\n  pause: true\n  autoRestart:\n    enabled: true\n  \
         config:\n    \"a.b\": {value}\n    # why\n    tasks.max: 1\n  tasksMax: 2\n"
    )
}

#[test]
fn the_fields_of_the_resource_become_settings() {
    let text = resource("c").replace('\n', "\r\n");
    let config = [("a.b", "c"), ("connector.class", "Sink"), ("name", "orders"), ("tasks.max", "2")];
    let config = config.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
    assert_eq!(
        parse(&text),
        Ok(KafkaConnector { name: "orders".into(), config, state: Some(State::Stopped) })
    );
    assert!(is_resource(&text) && !is_resource("name: a\nkind: b"));
    assert!(parse(&format!("{text}---\n{text}")).unwrap_err().contains("2 connectors"));
}

#[test]
fn all_forms_of_text_are_read() {
    for (written, value) in [
        ("&password 007", "007"),
        ("1.50 # why", "1.50"),
        ("${secrets:a/b:c}#d", "${secrets:a/b:c}#d"),
        ("\n      a,\n      b", "a, b"),
        (r"'it''s: \. # é' # why", r"it's: \. # é"),
        (r#""\\.\"\u00e9\t""#, "\\.\"é\t"),
        ("\"a\\\n      b\n      c\n\n      d\"", "ab c\nd"),
        ("\"\"", ""),
        ("|\n      a\n      # b\n", "a\n# b\n"),
        (">-\n      a\n      b\n\n      c\n       d", "a b\nc\n d"),
    ] {
        assert_eq!(parse(&resource(written)).unwrap().config["a.b"], value, "{written}");
    }
}

#[test]
fn errors_name_their_line_and_no_value() {
    for written in [
        "",
        "[hunter2]",
        "{{ hunter2 }}",
        "*hunter2",
        "\n    - hunter2",
        "a\n      b: hunter2",
        "'hunter2",
        r#""\hunter2""#,
    ] {
        let message = parse(&resource(written)).unwrap_err();
        assert!(message.starts_with("line 1") && !message.contains("hunter2"), "{written}: {message}");
    }
}
