//! What users can take instead of a class of Apache Iceberg that the worker lacks.

use klamm_connect_api::Plugins;

const PACKAGE: &str = "org.apache.iceberg.connect.";
/// That of the same classes before they moved to Apache.
const OLDER_PACKAGE: &str = "io.tabular.iceberg.connect.";

const WITHOUT_REPLACEMENT: [&str; 2] = ["transforms.JsonToMapTransform", "transforms.MongoDebeziumTransform"];

/// A sentence that names the replacement of a class that was not found, or says that there is none. `None` if nothing is known
/// about the class.
pub fn replacement_advice(plugins: &Plugins, class: &str) -> Option<String> {
    let class = class.trim();
    let name = class.strip_prefix(OLDER_PACKAGE).or_else(|| class.strip_prefix(PACKAGE))?;
    let newer = format!("{PACKAGE}{name}");
    if plugins.get(&newer).is_some() {
        return (newer != class).then(|| format!("Its replacement is {newer}."));
    }
    WITHOUT_REPLACEMENT.contains(&name).then(|| "Klamm has no replacement for this class.".to_owned())
}
