//! Debezium's records that are no rows. `topics.regex` often includes their topics.

use klamm_connect_api::{Context, Value};

/// Warns about each table that a schema change has dropped or renamed. The sink cannot follow that, because the
/// record has no order with the table's events in their own topic.
pub fn report(notice: &Value, context: &Context) {
    let Some(Value::Array(changes)) = notice.get("tableChanges") else { return };
    // A snapshot describes each table by a DROP and a CREATE.
    let snapshot = notice.get("source").and_then(|source| source.get("snapshot"));
    if snapshot.is_none_or(|it| it.as_str().is_some_and(|text| text != "false")) {
        return;
    }
    let ddl = notice.get("ddl").and_then(Value::as_str).unwrap_or_default();
    for change in changes {
        let text = |name: &str| change.get(name).and_then(Value::as_str).unwrap_or_default();
        let table = text("id");
        let is_renamed = text("type") == "ALTER" && renames_table(ddl);
        if text("type") == "DROP" || is_renamed {
            let message = format!(
                "The source has dropped or renamed tables, last {table}. Their copies keep their names and rows, \
                 so a table that gets such a name differs from its copy until you rebuild that. A restart \
                 of the task ends this warning"
            );
            tracing::warn!("the source has dropped or renamed {table}");
            context.warn("dropped tables", message);
        }
    }
}

/// Only the statement shows a rename. The word in a comment or a text merely causes a needless warning.
fn renames_table(ddl: &str) -> bool {
    let ddl = ddl.to_ascii_uppercase();
    let words: Vec<&str> =
        ddl.split([' ', '\t', '\r', '\n', ',', '/']).filter(|word| !word.is_empty()).collect();
    words.windows(2).any(|pair| pair[0] == "RENAME" && !matches!(pair[1], "COLUMN" | "INDEX" | "KEY"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_renamed_column_is_no_renamed_table() {
        assert!(renames_table("rename table a to b"));
        assert!(renames_table("ALTER TABLE a ADD x int,RENAME b"));
        assert!(!renames_table("ALTER TABLE a RENAME COLUMN x TO y, ADD `rename` int"));
    }
}
