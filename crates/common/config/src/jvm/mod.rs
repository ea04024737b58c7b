//! Options of Java in the environment of a Kafka node: the login file of SASL, those that Klamm ignores, and what replaces
//! them.
//!
//! | Option | Variables |
//! |---|---|
//! | JMX port | `JMX_PORT`, `KAFKA_JMX_PORT`; `-Dcom.sun.management.jmxremote.port=` in the variables below |
//! | `-javaagent:` | `KAFKA_OPTS`, and all others that Kafka's scripts or Java put on the command line |
//! | login file of SASL; those of `connections` | the same |

mod connections;

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;

pub use connections::{ConnectionOptions, refused_options};
use connections::{Effect, effect_of};

const PORTS: [&str; 2] = ["JMX_PORT", "KAFKA_JMX_PORT"];
/// The strongest first.
const OPTIONS: [&str; 10] = [
    "_JAVA_OPTIONS",
    "EXTRA_ARGS",
    "KAFKA_OPTS",
    "KAFKA_LOG4J_OPTS",
    "KAFKA_JMX_OPTS",
    "KAFKA_GC_LOG_OPTS",
    "KAFKA_JVM_PERFORMANCE_OPTS",
    "KAFKA_HEAP_OPTS",
    "JDK_JAVA_OPTIONS",
    "JAVA_TOOL_OPTIONS",
];

const JMX_PORT: &str = "-Dcom.sun.management.jmxremote.port=";
const AGENT: &str = "-javaagent:";
const QUOTES: [char; 2] = ['"', '\''];

/// The port of the examples in the documentation, which most Prometheus setups know.
const USUAL_PORT: u16 = 9404;

/// An option without effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JvmOption {
    /// Name of the variable.
    pub variable: &'static str,
    pub what: JvmFeature,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JvmFeature {
    Jmx,
    /// The agent that serves metrics for Prometheus, with its port.
    MetricsAgent {
        port: u16,
    },
    /// Name of the agent's file.
    Agent {
        file: String,
    },
    /// A system property about security or connections, or a file with further options.
    Other {
        option: String,
    },
}

/// The file with JAAS entries that `-Djava.security.auth.login.config` names.
pub fn login_file(variables: &BTreeMap<String, String>) -> Option<PathBuf> {
    let value = system_property(variables, "java.security.auth.login.config")?;
    // Java reads no other file if the value begins with a second equals sign, and accepts URLs.
    let value = value.strip_prefix('=').unwrap_or(value);
    let path = value.strip_prefix("file://").or(value.strip_prefix("file:")).unwrap_or(value);
    Some(PathBuf::from(path))
}

/// The value of `-Dname=value`. Of several in one variable, the last one counts.
pub fn system_property<'a>(variables: &'a BTreeMap<String, String>, name: &str) -> Option<&'a str> {
    system_property_or_empty(variables, name).filter(|value| !value.is_empty())
}

/// The same for a property whose empty value has a meaning.
pub fn system_property_or_empty<'a>(variables: &'a BTreeMap<String, String>, name: &str) -> Option<&'a str> {
    system_properties(variables).find(|(_, found, _)| *found == name).map(|(.., value)| value)
}

/// Variable, name and value of each `-Dname=value`, the strongest first.
fn system_properties(
    variables: &BTreeMap<String, String>,
) -> impl Iterator<Item = (&'static str, &str, &str)> {
    let mut found = Vec::new();
    for variable in OPTIONS {
        for option in variables.get(variable).map_or("", String::as_str).split_whitespace().rev() {
            let Some(option) = option.trim_matches(QUOTES).strip_prefix("-D") else { continue };
            let (name, value) = option.split_once('=').unwrap_or((option, ""));
            found.push((variable, name, value.trim_matches(QUOTES)));
        }
    }
    found.into_iter()
}

/// The options in `variables` that Klamm ignores, each once. Those about metrics count only as long as `klamm.http.listener`
/// is not set.
pub fn ignored_options(variables: &BTreeMap<String, String>, has_http: bool) -> Vec<JvmOption> {
    let mut found: Vec<JvmOption> = Vec::new();
    let mut add = |variable, what: JvmFeature| {
        let is_replaced = has_http && matches!(what, JvmFeature::Jmx | JvmFeature::MetricsAgent { .. });
        if !is_replaced && !found.iter().any(|known| known.what == what) {
            found.push(JvmOption { variable, what });
        }
    };
    let value = |name: &str| variables.get(name).map(|value| value.trim()).filter(|value| !value.is_empty());
    for variable in PORTS {
        if value(variable).is_some() {
            add(variable, JvmFeature::Jmx);
        }
    }
    for variable in OPTIONS {
        for option in value(variable).unwrap_or_default().split_whitespace() {
            let option = option.trim_matches(QUOTES);
            if option.starts_with(JMX_PORT) {
                add(variable, JvmFeature::Jmx);
            } else if let Some(agent) = option.strip_prefix(AGENT) {
                add(variable, agent_of(agent));
            } else if option.starts_with('@')
                || option.starts_with("-XX:VMOptionsFile")
                || option.starts_with("-XX:Flags")
            {
                add(variable, JvmFeature::Other { option: option.to_owned() });
            }
        }
    }
    for (variable, name, value) in system_properties(variables) {
        if effect_of(name, value) == Some(Effect::Ignored) {
            add(variable, JvmFeature::Other { option: format!("-D{name}") });
        }
    }
    found
}

/// `PATH=[HOST:]PORT:CONFIG` is the form of the Prometheus agent.
fn agent_of(agent: &str) -> JvmFeature {
    let (path, options) = agent.split_once('=').unwrap_or((agent, ""));
    let file = path.rsplit('/').next().unwrap_or(path);
    if !file.contains("jmx_prometheus") {
        return JvmFeature::Agent { file: file.to_string() };
    }
    let port = options.split(':').find_map(|part| part.parse().ok()).unwrap_or(USUAL_PORT);
    JvmFeature::MetricsAgent { port }
}

impl fmt::Display for JvmOption {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let variable = self.variable;
        match &self.what {
            JvmFeature::Jmx => write!(f, "{variable} has no effect: Klamm has no JMX"),
            JvmFeature::MetricsAgent { .. } => {
                write!(f, "the Prometheus agent in {variable} is not loaded: Klamm is not a Java program")
            }
            JvmFeature::Other { option } => write!(f, "{option} in {variable} has no effect"),
            JvmFeature::Agent { file } => {
                write!(f, "the agent {file} in {variable} is not loaded: Klamm is not a Java program")
            }
        }
    }
}

impl JvmOption {
    /// What to do about it.
    pub fn advice(&self) -> String {
        match self.what {
            JvmFeature::Jmx => metrics_at(USUAL_PORT),
            JvmFeature::MetricsAgent { port } => metrics_at(port),
            JvmFeature::Agent { .. } | JvmFeature::Other { .. } => "remove it".to_string(),
        }
    }
}

fn metrics_at(port: u16) -> String {
    format!("set klamm.http.listener=0.0.0.0:{port} to serve metrics for Prometheus at /metrics")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn told(pairs: &[(&str, &str)], has_http: bool) -> Vec<String> {
        let variables = pairs.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect();
        let found = ignored_options(&variables, has_http);
        found.iter().map(|option| format!("{option}; {}", option.advice())).collect()
    }

    #[test]
    fn options_for_metrics_name_the_setting_that_replaces_them() {
        let agent =
            "-Xmx1G -javaagent:/opt/jmx_prometheus_javaagent-1.0.1.jar=0.0.0.0:7071:/etc/kafka.yml -Dx=y";
        let lines = told(&[("JMX_PORT", "9999"), ("KAFKA_OPTS", agent)], false);
        assert_eq!(lines.len(), 2, "{lines:?}");
        assert!(lines[0].starts_with("JMX_PORT has no effect"), "{lines:?}");
        assert!(lines[1].contains("klamm.http.listener=0.0.0.0:7071 "), "{lines:?}");
        assert_eq!(told(&[("JMX_PORT", "9999"), ("KAFKA_OPTS", agent)], true), Vec::<String>::new());
    }

    #[test]
    fn the_jmx_port_is_told_once_and_other_agents_by_their_file() {
        let options = "-Dcom.sun.management.jmxremote.port=9999 -javaagent:/opt/apm.jar";
        let lines = told(&[("KAFKA_JMX_OPTS", options), ("JMX_PORT", "9999")], false);
        assert_eq!(lines.len(), 2, "{lines:?}");
        assert!(lines[1].contains("apm.jar in KAFKA_JMX_OPTS"), "{lines:?}");
        let login = [("KAFKA_OPTS", "-Djava.security.auth.login.config=/etc/jaas.conf")];
        assert_eq!(told(&login, true), Vec::<String>::new());
        assert_eq!(told(&[("KAFKA_HEAP_OPTS", "-Xmx1G"), ("JMX_PORT", "")], false), Vec::<String>::new());
    }

    #[test]
    fn the_login_file_is_found_in_all_forms_of_java() {
        let found = |value: &str| {
            let options = format!("-Xmx1G -Djava.security.auth.login.config={value} -Dx=y");
            login_file(&BTreeMap::from([("KAFKA_OPTS".to_owned(), options)]))
        };
        for value in
            ["/etc/a.conf", "=/etc/a.conf", "file:/etc/a.conf", "file:///etc/a.conf", "'/etc/a.conf'"]
        {
            assert_eq!(found(value), Some("/etc/a.conf".into()), "{value}");
        }
        assert_eq!(found(""), None);
    }
}
