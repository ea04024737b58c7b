//! Whether a reader's schema reads all data of a writer's: the resolution rules of the specification, with the verdicts,
//! kinds and paths of Java's `SchemaCompatibility`.

use super::types::{Enum, Field, Id, Kind, Record, Type, Types};
use crate::budget::Exhausted;
use crate::comparison::Comparison;
use crate::fault::{Incompatibility, shortened};

pub(super) fn incompatibilities(
    readers: &Types,
    reader: Id,
    writers: &Types,
    writer: Id,
) -> Vec<Incompatibility> {
    let mut check = Check { readers, writers, state: Comparison::new(""), field: None };
    let outcome = check.pair(reader, writer);
    check.state.finish(outcome)
}

/// Whether the reader's type reads the writer's.
type Verdict = Result<bool, Exhausted>;

struct Check<'a> {
    readers: &'a Types,
    writers: &'a Types,
    state: Comparison<(Id, Id)>,
    /// The innermost field of the reader, and the name of its record.
    field: Option<(&'a str, &'a str)>,
}

impl<'a> Check<'a> {
    fn pair(&mut self, reader: Id, writer: Id) -> Verdict {
        let read = &self.readers[reader];
        let written = &self.writers[writer];
        if let Some(verdict) = self.state.begin((reader, writer))? {
            return Ok(verdict);
        }
        let verdict = match (&read.kind, &written.kind) {
            (_, Kind::Union(branches)) => self.each_branch(reader, branches)?,
            (Kind::Union(branches), _) => self.any_branch(branches, writer)?,
            (Kind::Array(read), Kind::Array(written)) => self.at("items", |c| c.pair(*read, *written))?,
            (Kind::Map(read), Kind::Map(written)) => self.at("values", |c| c.pair(*read, *written))?,
            (kind, other) if kind.keyword() == other.keyword() => self.named(read, written)?,
            (kind, other) => kind.promotes(other) || self.type_mismatch(read, written),
        };
        Ok(self.state.end((reader, writer), verdict))
    }

    fn at<T>(&mut self, step: impl ToString, check: impl FnOnce(&mut Self) -> T) -> T {
        self.state.path.push(step.to_string());
        let result = check(self);
        self.state.path.pop();
        result
    }

    /// Records a reason and returns the verdict `false`.
    fn report(&mut self, kind: &'static str, cause: impl FnOnce() -> String) -> bool {
        let field = self.field;
        self.state.report(kind, || match field {
            Some((field, record)) => format!("field '{field}' of {record}: {}", cause()),
            None => cause(),
        })
    }

    fn type_mismatch(&mut self, read: &Type, written: &Type) -> bool {
        self.report("TYPE_MISMATCH", || {
            let read = described(read);
            let written = described(written);
            format!(
                "the type {read} in the reader's schema cannot read the type {written} in the writer's schema"
            )
        })
    }

    fn each_branch(&mut self, reader: Id, branches: &[Id]) -> Verdict {
        let mut verdict = true;
        for (position, &branch) in branches.iter().enumerate() {
            verdict &= self.at(position, |check| check.pair(reader, branch))?;
        }
        Ok(verdict)
    }

    fn any_branch(&mut self, branches: &[Id], writer: Id) -> Verdict {
        let written = &self.writers[writer];
        let mut closest = None;
        for &branch in branches {
            let read = &self.readers[branch];
            self.state.budget.spend(1 + read.naming.as_ref().map_or(0, |naming| naming.aliases.len()))?;
            let is_alike = read.kind.keyword() == written.kind.keyword() && read.matches_name_of(written);
            if is_alike || read.kind.promotes(&written.kind) {
                self.state.trials += 1;
                let verdict = self.pair(branch, writer)?;
                self.state.trials -= 1;
                if verdict {
                    return Ok(true);
                }
                closest = Some(branch);
            }
        }
        self.report("MISSING_UNION_BRANCH", || {
            let written = described(written);
            format!(
                "the union in the reader's schema has no type that reads {written} of the writer's schema"
            )
        });
        // Java stops here, without naming the field that has changed within the branch.
        match closest {
            Some(branch) if self.state.is_reporting() => self.pair(branch, writer).map(|_| false),
            _ => Ok(false),
        }
    }

    fn named(&mut self, read: &'a Type, written: &'a Type) -> Verdict {
        let ours = read.label();
        let theirs = written.label();
        let names_match = read.matches_name_of(written)
            || self.at("name", |check| {
                check.report("NAME_MISMATCH", || {
                    format!("{ours} in the reader's schema has no alias for {theirs} in the writer's schema")
                })
            });
        let contents_match = match (&read.kind, &written.kind) {
            (Kind::Record(read), Kind::Record(written)) => {
                self.at("fields", |c| c.fields(ours, read, written))?
            }
            (Kind::Enum(read), Kind::Enum(written)) => {
                self.at("symbols", |c| c.symbols(ours, read, written))?
            }
            (Kind::Fixed(read), Kind::Fixed(written)) if read != written => self.at("size", |check| {
                check.report("FIXED_SIZE_MISMATCH", || {
                    format!(
                        "{ours} has {read} bytes in the reader's schema and {written} in the writer's schema"
                    )
                })
            }),
            _ => true,
        };
        Ok(names_match && contents_match)
    }

    fn symbols(&mut self, name: &str, read: &Enum, written: &Enum) -> Verdict {
        self.state.budget.spend(written.symbols.len())?;
        let all = written.symbols.iter().map(String::as_str);
        let missing: Vec<&str> = all.filter(|symbol| !read.positions.contains_key(*symbol)).collect();
        Ok(missing.is_empty()
            || read.default.is_some()
            || self.report("MISSING_ENUM_SYMBOLS", || {
                let missing = shortened(&missing.join(", "), 200);
                format!("the enum {name} in the reader's schema has no default and lacks symbols of the writer's schema: {missing}")
            }))
    }

    fn fields(&mut self, record: &'a str, read: &'a Record, written: &Record) -> Verdict {
        let outer = self.field;
        let mut verdict = true;
        for (position, field) in read.fields.iter().enumerate() {
            self.field = Some((&field.name, record));
            verdict &= self.at(position, |check| check.one_field(field, written))?;
        }
        self.field = outer;
        Ok(verdict)
    }

    fn one_field(&mut self, field: &Field, written: &Record) -> Verdict {
        self.state.budget.spend(1 + field.aliases.len())?;
        let mut sources = written.sources_of(field).map(|position| &written.fields[position]);
        match (sources.next(), sources.next()) {
            (Some(source), None) => self.at("type", |check| check.pair(field.type_id, source.type_id)),
            (Some(first), Some(second)) => Ok(self.report("AMBIGUOUS_FIELD_ALIAS", || {
                let first = &first.name;
                let second = &second.name;
                format!("its aliases in the reader's schema match both '{first}' and '{second}' in the writer's schema")
            })),
            (None, _) => Ok(field.default.is_some()
                || self.report("READER_FIELD_MISSING_DEFAULT_VALUE", || {
                    "it has no default value in the reader's schema and is missing in the writer's schema".into()
                })),
        }
    }
}

fn described(this: &Type) -> String {
    match &this.naming {
        Some(naming) => format!("{} {}", this.kind.keyword(), naming.name.0),
        None => this.kind.keyword().into(),
    }
}
