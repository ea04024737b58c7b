//! `klamm-connect plugins`: the classes, and the settings of one.

use klamm_connect_api::plugin::Factory;
use klamm_connect_api::plugin::erased::Direction;
use klamm_connect_api::settings::{Kind, Rule, Support};
use klamm_connect_api::{Plugins, Setting};
use klamm_connect_runtime::find_class;

/// The settings of a class, or the list of all classes if none is named.
///
/// # Errors
/// There is no such class.
pub fn text(plugins: &Plugins, class: Option<&str>) -> Result<String, String> {
    let Some(name) = class else { return Ok(list_classes(plugins)) };
    let Some(class) = find_class(plugins, name) else {
        return Err(format!("{name} is not the name of one class; klamm-connect plugins lists them"));
    };
    let settings: String =
        class.settings.iter().filter(|setting| !setting.is_internal).map(described).collect();
    Ok(format!("{}\n{settings}", class.name))
}

fn list_classes(plugins: &Plugins) -> String {
    plugins.classes().iter().map(|class| format!("{:<10} {}\n", kind(&class.factory), class.name)).collect()
}

fn kind(factory: &Factory) -> &'static str {
    match factory {
        Factory::Connector(connector) if matches!(connector.direction, Direction::Source { .. }) => "source",
        Factory::Connector(_) => "sink",
        Factory::Converter { .. } => "converter",
        Factory::Transform(_) => "transform",
        Factory::Predicate(_) => "predicate",
    }
}

fn described(setting: &Setting) -> String {
    let wildcard = if setting.kind == Kind::Prefix { "*" } else { "" };
    let default = match setting.default {
        _ if setting.is_required => ", required".to_owned(),
        None | Some("") => String::new(),
        Some(default) => format!(", default {default}"),
    };
    let support = match setting.support {
        Support::Full => match setting.rule {
            Rule::OneOf(values) | Rule::OneOfAnyCase(values) => format!("Values: {}.", values.join(", ")),
            _ => String::new(),
        },
        Support::NoEffect(reason) => format!("No effect: {reason}."),
        Support::Only(values) => format!("Supported: {}.", values.join(", ")),
        Support::DefaultOnly => "Must not be changed.".to_owned(),
    };
    let text = [setting.doc, &support].join(" ");
    let type_name = setting.kind.name().to_lowercase();
    format!("\n{}{wildcard} ({type_name}{default})\n    {}\n", setting.name, text.trim())
}
