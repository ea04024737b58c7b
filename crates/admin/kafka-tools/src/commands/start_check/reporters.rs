//! Metrics reporters are Java classes, so they stop working. Programs that depend on them do not notice that at once.

use klamm_config::Properties;

use super::report::{Report, Section};

const SETTINGS: [&str; 2] = ["metric.reporters", "kafka.metrics.reporters"];
/// Kafka's default. A JMX port is a finding of its own.
const JMX: &str = "org.apache.kafka.common.metrics.JmxReporter";

/// Reports each class, and returns the settings that name one.
pub fn examine(properties: &Properties, report: &mut Report) -> Vec<&'static str> {
    let mut found = Vec::new();
    for setting in SETTINGS {
        let classes = properties.get(setting).into_iter().flat_map(|text| text.split(',')).map(str::trim);
        for class in classes.filter(|class| !class.is_empty() && *class != JMX) {
            let advice = match class.contains("CruiseControl") {
                true => {
                    "use `klamm balance`, or let Cruise Control read the metrics through Prometheus, from /metrics?dialect=d"
                }
                false => "set klamm.http.listener, and read the metrics from /metrics",
            };
            report.add(Section::Reporters, &format!("{class} in {setting}"), Some(advice));
            found.push(setting);
        }
    }
    found
}
