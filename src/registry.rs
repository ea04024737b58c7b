//! `klamm schema-registry`: a Schema Registry without a broker, configured by a properties file, `SCHEMA_REGISTRY_*`
//! variables, or both. Variables override the file.

use klamm_assembly::{registry_properties, serve_registry, text_variables};
use klamm_server::logging::{self, Levels};

use crate::arguments::SettingsArguments;
use crate::fault::CommandFault;
use crate::serve::read_file;

/// Serves until a signal stops it.
pub fn run(arguments: &SettingsArguments) -> Result<(), CommandFault> {
    let variables = text_variables(std::env::vars_os());
    let mut properties = arguments.file.as_deref().map(read_file).transpose()?.unwrap_or_default();
    properties.extend(registry_properties(&variables));
    properties.extend(arguments.overrides.iter().cloned());
    // The variables for levels have the same form as those of a broker.
    let level =
        |name: &str| variables.get(&name.replacen("KAFKA_", "SCHEMA_REGISTRY_", 1)).map(String::as_str);
    logging::init(Levels::of_variables(level));
    serve_registry(&properties).map(drop).map_err(CommandFault::Registry)
}
