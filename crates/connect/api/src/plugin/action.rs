//! What a user asks a connector to do once, such as copying a table again.

use crate::failure::Failure;
use crate::settings::Properties;

/// A request for [`Connector::act`](super::Connector::act). It has no `Debug`, because it contains secrets.
#[derive(Clone, Default)]
pub struct Action {
    pub name: String,
    /// A JSON object, as the user has sent it.
    pub arguments: serde_json::Value,
    /// Only for the action `verify`: the name and the resolved properties of each source connector. Their
    /// `connector.class` is the whole name of the class.
    pub sources: Vec<(String, Properties)>,
}

impl Action {
    /// The failure of a connector that does not know this action.
    pub fn unknown(&self) -> Failure {
        Failure::fatal(format!("the connector's class has no action '{}'", self.name))
    }
}
