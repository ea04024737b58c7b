//! The statements that write rows. Parameter N is an array with the texts of column N.

use super::config::Action;

/// A column in a statement.
pub struct Column {
    /// Quoted.
    pub name: String,
    /// The casts from text to the column's type, such as `::integer`.
    pub cast: String,
    /// It is `GENERATED ALWAYS AS IDENTITY`.
    pub is_generated: bool,
}

/// `columns` begins with those of the key. The table is called `t`, and the rows of the parameters `r`.
pub fn statement(action: Action, table: &str, columns: &[Column], key_count: usize) -> String {
    let all = 0..columns.len();
    let keys = 0..key_count;
    let others = key_count..columns.len();
    let list = |range: &std::ops::Range<usize>, separator: &str, item: &dyn Fn(&Column, usize) -> String| {
        range.clone().map(|at| item(&columns[at], at + 1)).collect::<Vec<_>>().join(separator)
    };
    let name = |column: &Column, _| column.name.clone();
    let rows = list(&all, ", ", &|it, number| format!("unnest(${number}::text[]){} AS {}", it.cast, it.name));
    let rows = if matches!(action, Action::Merge | Action::Update) {
        // Keys may be equal only after the cast. An UPDATE would then apply any of their rows, not the last.
        let keys = list(&keys, ", ", &|_, number| number.to_string());
        format!(
            "(SELECT DISTINCT ON ({keys}) {rows} ORDER BY {keys}, generate_subscripts($1::text[], 1) DESC) r"
        )
    } else {
        format!("(SELECT {rows}) r")
    };
    let is_same = list(&keys, " AND ", &|it, _| format!("t.{0} = r.{0}", it.name));
    let assign = |from: &str| list(&others, ", ", &|it, _| format!("{0} = {from}.{0}", it.name));
    // The key of a row must be the record's, also in a table that is defined like the one that has generated it.
    let overriding =
        if columns[..key_count].iter().any(|it| it.is_generated) { " OVERRIDING SYSTEM VALUE" } else { "" };
    let insert =
        format!("INSERT INTO {table} AS t ({}){overriding} SELECT * FROM {rows}", list(&all, ", ", &name));
    let update = format!("UPDATE {table} t SET {} FROM {rows} WHERE {is_same}", assign("r"));
    let if_missing = format!("WHERE NOT EXISTS (SELECT FROM {table} t WHERE {is_same})");
    let on_conflict = format!("ON CONFLICT ({})", list(&keys, ", ", &name));
    match (action, others.is_empty()) {
        (Action::Insert, _) => insert,
        (Action::Upsert, true) => format!("{insert} {on_conflict} DO NOTHING"),
        (Action::Upsert, false) => format!("{insert} {on_conflict} DO UPDATE SET {}", assign("excluded")),
        // ON CONFLICT would check NOT NULL of the columns that are left out, also if the row exists.
        (Action::Merge, true) => format!("{insert} {if_missing}"),
        (Action::Merge, false) => format!("WITH updated AS ({update}) {insert} {if_missing}"),
        (Action::Update, _) => update,
        (Action::Delete, _) => format!("DELETE FROM {table} t USING {rows} WHERE {is_same}"),
    }
}
