//! Arranges names in the maximum number of columns that fit on the screen (Kafka: `LsCommandHandler.ColumnSchema`).

/// Blanks after the longest name of a column.
const GAP: usize = 2;
/// Minimum width of a column on average.
const COLUMN_MIN: usize = 4;

/// The lines of `names`, read from top to bottom and then from left to right. Without a screen each name has its line.
pub fn lines(names: &[&str], screen_width: Option<usize>) -> Vec<String> {
    let columns_max = screen_width.map_or(1, |width| width / COLUMN_MIN).min(names.len());
    let fits = |rows: &usize| {
        let width: usize = names.chunks(*rows).map(column_width).sum();
        screen_width.is_some_and(|screen| width <= screen)
    };
    let rows = (2..=columns_max).rev().map(|columns| names.len().div_ceil(columns)).find(fits);
    let columns: Vec<&[&str]> = names.chunks(rows.unwrap_or(names.len()).max(1)).collect();
    let row_count = columns.first().map_or(0, |column| column.len());
    let cell = |row: usize, place: usize| {
        let name = columns[place].get(row)?;
        let width = if place + 1 < columns.len() { column_width(columns[place]) } else { 0 };
        Some(format!("{name:width$}"))
    };
    (0..row_count).map(|row| (0..columns.len()).filter_map(|place| cell(row, place)).collect()).collect()
}

fn column_width(names: &[&str]) -> usize {
    names.iter().map(|name| name.chars().count() + GAP).max().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_fill_the_screen_by_column() {
        let names = ["acls", "clientQuotas", "cluster", "configs", "features"];
        assert_eq!(lines(&names, None), names);
        assert_eq!(lines(&names, Some(7)), names);
        assert_eq!(
            lines(&names, Some(30)),
            ["acls          configs", "clientQuotas  features", "cluster       "]
        );
        assert_eq!(lines(&names, Some(80)), ["acls  clientQuotas  cluster  configs  features"]);
        assert!(lines(&[], Some(80)).is_empty());
    }
}
