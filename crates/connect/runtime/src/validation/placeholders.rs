//! Explains the placeholders of Strimzi's files. Without their provider, a connector would use their text as a value.

use super::checker::Checker;

/// The usual names of the providers that read Kubernetes's API.
const OF_KUBERNETES: [&str; 4] = ["secrets", "secret", "configmaps", "configmap"];

/// The providers that Strimzi defines for its workers, with Kafka's classes for them.
const OF_STRIMZI: [(&str, &str); 3] = [
    ("strimzienv", "EnvVarConfigProvider"),
    ("strimzifile", "FileConfigProvider"),
    ("strimzidir", "DirectoryConfigProvider"),
];

pub(super) fn check(checker: &mut Checker<'_>) {
    let config = checker.config;
    for (name, value) in config.raw {
        for rest in value.split("${").skip(1) {
            let Some((provider, _)) = rest.split_once(':') else { continue };
            let is_defined = config.worker.providers.has_placeholder(&format!("${{{provider}:}}"));
            if !is_defined && let Some(remedy) = remedy(provider) {
                let message =
                    format!("{name} needs the provider {provider}, which this worker lacks; {remedy}");
                checker.report.add_error(name, message);
            }
        }
    }
}

fn remedy(provider: &str) -> Option<String> {
    if OF_KUBERNETES.contains(&provider) {
        return Some(format!(
            "it does not read Kubernetes's API. Mount the Secret or ConfigMap as a folder, write \
             ${{dir:FOLDER:KEY}}, {}",
            definition("dir", "DirectoryConfigProvider")
        ));
    }
    let (_, class) = OF_STRIMZI.iter().find(|(name, _)| *name == provider)?;
    Some(definition(provider, class))
}

fn definition(provider: &str, class: &str) -> String {
    format!(
        "add {provider} to the worker's config.providers, and set \
         config.providers.{provider}.class=org.apache.kafka.common.config.provider.{class}"
    )
}
