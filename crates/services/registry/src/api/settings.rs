//! The resources `/config` and `/mode`.

use super::action::Operation;
use super::context::{Change, Inputs};
use crate::subjects::config::Update;
use crate::subjects::fault::{self, Fault};
use crate::subjects::json::{Object, ToJson};
use crate::subjects::mode::Mode;
use crate::subjects::name;
use crate::subjects::record::Record;
use crate::subjects::settings;

/// Whether the response includes inherited settings, and not only those of the scope itself.
fn is_inherited(inputs: Inputs<'_>) -> bool {
    ["", name::GLOBAL].contains(&inputs.subject) || inputs.flag("defaultToGlobal")
}

fn not_configured(code: i32, subject: &str, what: &str) -> Fault {
    fault::missing(code, format!("Subject '{subject}' does not have subject-level {what} configured"))
}

pub fn config(inputs: Inputs<'_>) -> Result<String, Fault> {
    let Inputs { state, subject, context, .. } = inputs;
    match is_inherited(inputs) || state.own_config(subject).is_some() {
        true => Ok(state.config(subject, context.default_level).to_json()),
        false => Err(not_configured(40408, subject, "compatibility")),
    }
}

pub fn update_config(inputs: Inputs<'_>, update: &Update) -> Change {
    Ok((update.to_json(), settings::update_config(inputs.state, inputs.subject, update, inputs.defaults())?))
}

pub fn delete_config(inputs: Inputs<'_>) -> Change {
    let (previous, records) = settings::delete_config(inputs.state, inputs.subject, inputs.defaults())?;
    Ok((previous.to_json(), records))
}

pub fn mode(inputs: Inputs<'_>) -> Result<String, Fault> {
    let Inputs { state, subject, .. } = inputs;
    let mode = if is_inherited(inputs) { Some(state.mode(subject)) } else { state.own_mode(subject) };
    mode.map(mode_body).ok_or_else(|| not_configured(40409, subject, "mode"))
}

pub fn set_mode(inputs: Inputs<'_>, mode: Mode) -> Change {
    check_mutable(inputs)?;
    let records = settings::set_mode(inputs.state, inputs.subject, mode, inputs.flag("force"))?;
    for record in &records {
        if let Record::NoSchema { subject, .. } = record
            && !(inputs.context.allows)(Operation::Delete, subject)
        {
            let message =
                format!("User is denied removing the deleted versions of subject {subject}. Set force=true");
            return Err(Fault::forbidden(message));
        }
    }
    Ok((mode_body(mode), records))
}

pub fn delete_mode(inputs: Inputs<'_>) -> Change {
    check_mutable(inputs)?;
    let (previous, records) = settings::delete_mode(inputs.state, inputs.subject, inputs.flag("recursive"))?;
    Ok((mode_body(previous), records))
}

fn check_mutable(inputs: Inputs<'_>) -> Result<(), Fault> {
    if inputs.context.modes_mutable {
        return Ok(());
    }
    Err(fault::not_permitted("Mode changes are not allowed: the setting mode.mutability is false"))
}

fn mode_body(mode: Mode) -> String {
    Object::default().with("mode", mode.name()).to_json()
}
