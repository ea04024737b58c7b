//! What the REST API has beyond Java's: warnings, progress, actions, and failed connectors in `/health`.

use serde_json::{Value, json};

use super::standalone::with_worker;

const VALIDATE: &str = "PUT /connector-plugins/Counter/config/validate";

#[test]
fn warnings_have_no_secrets_and_are_only_sent_on_request() {
    with_worker(&[], async |client| {
        let config =
            json!({"name": "warned", "connector.class": "Counter", "pin": "4711", "warning": "pin 4711"});
        assert!(client.call(VALIDATE, config.clone(), 200).await.get("warnings").is_none());
        let validation = client.call(&format!("{VALIDATE}?warnings=true"), config.clone(), 200).await;
        assert_eq!(validation["warnings"], json!(["settings: pin [hidden]", "probe: pin [hidden]"]));

        client.call("PUT /connectors/warned/config", config, 201).await;
        let has_both = |status: &Value| {
            status["connector"]["warnings"] == json!(["settings: pin [hidden]"])
                && status["tasks"][0]["warnings"] == json!(["task: pin [hidden]"])
        };
        client.wait("/connectors/warned/status?warnings=true", &has_both).await;
        assert!(!client.send("GET /connectors/warned/status", 200).await.to_string().contains("warnings"));
        let metrics = client.fetch("GET /metrics", &[("authorization", "writer")], "").await;
        let line = "klamm_connect_warnings{connector=\"warned\",task=\"0\"} 1\n";
        assert!(String::from_utf8_lossy(&metrics.body).contains(line));
    });
}

#[test]
fn progress_has_no_secrets_and_is_no_warning() {
    with_worker(&[], async |client| {
        let config = json!({"connector.class": "Counter", "pin": "4711", "progress": "at 4711"});
        client.call("PUT /connectors/progressing/config", config, 201).await;
        let has_only_progress = |status: &Value| {
            let task = &status["tasks"][0];
            task["progress"] == json!(["at [hidden]"]) && task["warnings"] == json!([])
        };
        client.wait("/connectors/progressing/status?warnings=true", &has_only_progress).await;
        let plain = client.send("GET /connectors/progressing/status", 200).await;
        assert!(plain["tasks"][0].get("progress").is_none(), "{plain}");
        let metrics = client.fetch("GET /metrics", &[("authorization", "writer")], "").await;
        let line = "klamm_connect_warnings{connector=\"progressing\",task=\"0\"} 1\n";
        assert!(!String::from_utf8_lossy(&metrics.body).contains(line));
    });
}

#[test]
fn a_validation_warns_of_ignored_settings_unless_they_are_marked() {
    with_worker(&[], async |client| {
        let config = json!({
            "name": "ignoring", "connector.class": "Counter", "colour": "red", "_comment": "none",
            "key.converter.schemas.enable": "false", "value.converter.schemas.enable": "false",
        });
        let validation = client.call(&format!("{VALIDATE}?warnings=true"), config, 200).await;
        let expected = json!([
            "colour is not a known setting, and has no effect",
            "key.converter.schemas.enable has no effect: it needs key.converter in the connector too",
            "value.converter.schemas.enable has no effect: it needs value.converter in the connector too",
        ]);
        assert_eq!(validation["warnings"], expected);
    });
}

#[test]
fn an_action_needs_the_right_to_alter_and_its_result_has_no_secret_of_any_source() {
    with_worker(&[], async |client| {
        for (name, pin) in [("acting", "4711"), ("beside", "0815")] {
            let config = json!({"connector.class": "Counter", "pin": pin});
            client.call(&format!("PUT /connectors/{name}/config"), config, 201).await;
        }
        for (action, field, expected) in [
            ("verify", "result", json!(["acting [hidden]", "beside [hidden]"])),
            ("other", "trace", json!("the connector's class has no action 'other'")),
        ] {
            let start = format!("POST /connectors/acting/actions/{action}");
            let mut run = client.send(&start, 202).await;
            let poll = format!("PUT /connectors/acting/actions/{action}/{}", run["id"].as_str().unwrap());
            for line in [&start, &poll] {
                assert_eq!(client.fetch(line, &[("authorization", "reader")], "").await.status, 403);
            }
            while run["state"] == "RUNNING" {
                run = client.send(&poll, 200).await;
            }
            assert_eq!(run[field], expected);
        }
        client.send("PUT /connectors/acting/actions/verify/0-0", 404).await;
    });
}

#[test]
fn health_counts_failed_connectors_without_naming_them_to_strangers() {
    with_worker(&[], async |client| {
        client
            .call("PUT /connectors/ailing/config", json!({"connector.class": "Counter", "failing": 0}), 201)
            .await;
        client.wait_for_states("ailing", &["RUNNING", "FAILED"]).await;
        let health = client.send("GET /health", 200).await.to_string();
        assert!(health.contains("It knows of 1 failed connector.") && !health.contains("ailing"), "{health}");
    });
}

#[test]
fn a_placeholder_of_kubernetes_is_explained() {
    with_worker(&[], async |client| {
        let config = json!({"connector.class": "Counter", "pin": "${secrets:shop/database:pin}"});
        let refusal = client.call("PUT /connectors/moved/config", config, 400).await.to_string();
        assert!(refusal.contains("${dir:FOLDER:KEY}"), "{refusal}");
    });
}
