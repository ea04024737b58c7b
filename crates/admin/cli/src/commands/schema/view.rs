//! Subjects, schemas and their differences.

use klamm_operations::schemas::{
    ChangedCompatibility, DeletedSchema, DiffKind, DiffLine, RegisteredSchema, SchemaDiff, Subject,
    SubjectList, SubjectSummary,
};

use crate::output::{Cell, Page, Tone};

pub fn list(page: &mut Page, list: &SubjectList, has_deleted: bool) {
    let level = |subject: &SubjectSummary| {
        subject.compatibility.map_or_else(|| Cell::text("inherited").tone(Tone::Dim), Cell::text)
    };
    page.table(&list.items)
        .column("SUBJECT", |subject| &subject.name)
        .column("FORMAT", |subject| subject.format.map(Cell::text))
        .column("VERSION", |subject| subject.latest_version)
        .column("ID", |subject| subject.id)
        .column("COMPATIBILITY", level)
        .column_if(has_deleted, "DELETED", |subject| subject.deleted);
    match list.items.is_empty() {
        true => page.note("no subjects found"),
        false => page.note(format_args!("the default compatibility is {}", list.default_compatibility)),
    };
}

pub fn subject(page: &mut Page, subject: &Subject, only_text: bool) {
    if !only_text {
        fields(page, subject);
    }
    page.gap().text(&subject.schema.text);
}

fn fields(page: &mut Page, subject: &Subject) {
    let versions =
        |deleted| Cell::list(subject.versions.iter().filter(|it| it.deleted == deleted).map(|it| it.version));
    let schema = &subject.schema;
    let origin = if subject.inherits_compatibility { " (inherited)" } else { "" };
    page.field("Subject", &subject.name)
        .field("Compatibility", format!("{}{origin}", subject.compatibility))
        .field("Mode", &subject.mode)
        .field("Versions", versions(false))
        .field("Deleted", versions(true))
        .section(format_args!("Version {}", schema.version))
        .field("Id", schema.id)
        .field("Format", Cell::text(schema.format))
        .field("References", &schema.references)
        .field("Referenced by", &schema.referenced_by);
    if schema.referrer_count > schema.referenced_by.len() {
        page.note(format_args!("{} schemas refer to this version", schema.referrer_count));
    }
}

pub fn comparison(page: &mut Page, diff: &SchemaDiff) {
    page.section(format_args!("Version {} to version {}", diff.from, diff.to));
    lines(page, &diff.lines);
    if diff.lines.is_empty() {
        page.note("text and references are equal");
    }
}

fn lines(page: &mut Page, lines: &[DiffLine]) {
    for line in lines {
        let (tone, mark) = match line.kind {
            DiffKind::Same => (Tone::Plain, " "),
            DiffKind::Removed => (Tone::Bad, "-"),
            DiffKind::Added => (Tone::Good, "+"),
            DiffKind::Gap => (Tone::Dim, "..."),
        };
        page.toned_line(tone, format_args!("{mark} {}", line.text));
    }
}

pub fn registered(page: &mut Page, outcome: &RegisteredSchema) {
    let RegisteredSchema { subject, format, .. } = outcome;
    let place = outcome
        .version
        .zip(outcome.id)
        .map(|(version, id)| format!(" as version {version}, id {id}"))
        .unwrap_or_default();
    match outcome.is_new {
        true => page.line(format_args!(
            "{} the {format} schema in {subject}{place}",
            page.tense("Registered", "Would register")
        )),
        false => page.line(format_args!("{subject} has this schema already{place}")),
    };
    page.names(outcome.id);
    if let Some(previous) = outcome.previous_version.filter(|_| !outcome.diff.is_empty()) {
        lines(page.section(format_args!("Changes since version {previous}")), &outcome.diff);
    }
}

pub fn level(page: &mut Page, outcome: &ChangedCompatibility) {
    let ChangedCompatibility { subject, before, after, .. } = outcome;
    let what = subject
        .as_ref()
        .map_or("default compatibility".to_owned(), |name| format!("compatibility of {name}"));
    let after = after.to_string();
    let expected = if outcome.own_settings.is_empty() {
        &after
    } else {
        "the level in the registry's configuration file"
    };
    let after = page.tense(&after, expected);
    page.line(format_args!("{} the {what} from {before} to {after}", page.tense("Changed", "Would change")));
    if !outcome.own_settings.is_empty() {
        let own = outcome.own_settings.join(", ");
        page.warn(format_args!("a subject with settings of its own ({own}) inherits nothing, and gets the level in the registry's configuration file"));
    }
    if outcome.is_unused {
        page.warn("the subject has no versions yet");
    }
}

pub fn deleted(page: &mut Page, outcome: &DeletedSchema) {
    let how = if outcome.permanent { "permanently" } else { "softly" };
    let noun = if outcome.versions.len() > 1 { "versions" } else { "version" };
    let numbers = Cell::list(&outcome.versions);
    page.line(format_args!(
        "{} {noun} {numbers} of {} {how}",
        page.tense("Deleted", "Would delete"),
        outcome.subject
    ));
}
