//! Compiles a schema after its references.

use std::collections::HashSet;

use klamm_base::text::Quoted;
use prost_reflect::prost_types::FileDescriptorProto;
use prost_reflect::{DescriptorPool, FileDescriptor};

use super::public::PublicImports;
use super::simplify::Maps;
use super::source::{Source, descriptor_bytes};
use super::tolerance::{self, Undeclared};
use super::{built_in, descriptor, limits, order, print, rules};

/// The number of the field `dependency` in a `FileDescriptorProto`.
const IMPORTS: i32 = 3;

#[derive(Clone)]
pub(super) struct Compiler<'a> {
    /// The names of all references, also of those that have not been added yet.
    references: &'a HashSet<&'a str>,
    /// The name of the schema's own file.
    name: String,
    pool: DescriptorPool,
    extensions: rules::Extensions,
    public: PublicImports,
    tokens: usize,
}

#[derive(Clone, Debug)]
pub(super) struct Compiled {
    pub file: FileDescriptor,
    pub canonical: String,
    pub is_from_descriptor: bool,
    pub undeclared: Undeclared,
    /// Why protoc would refuse the schema, although Confluent's registry may have stored it.
    pub defect: Option<String>,
}

/// A file whose imports have been compiled.
struct Checked {
    source: Source,
    /// Files of Protobuf whose types are used without an import.
    unimported: Vec<String>,
    missing_import: Option<String>,
    broken_rule: Option<String>,
}

impl<'a> Compiler<'a> {
    pub fn new(references: &'a HashSet<&'a str>) -> Self {
        // The name that Confluent's registry gives to the file.
        let mut name = String::from("default");
        while references.contains(name.as_str()) {
            name.push('_');
        }
        Compiler {
            references,
            name,
            pool: DescriptorPool::new(),
            extensions: Default::default(),
            public: PublicImports::default(),
            tokens: 0,
        }
    }

    /// Adds a file that the following ones may import. The first file with a name counts.
    pub fn add_reference(&mut self, name: &str, text: &str) -> Result<(), String> {
        if self.pool.get_file_by_name(name).is_some() || built_in::well_known(name).is_some() {
            return Ok(());
        }
        let text = text.strip_prefix('\u{feff}').unwrap_or(text);
        let printed = self.print_descriptor(name, text)?;
        self.add(name, printed.as_deref().unwrap_or(text))
    }

    pub fn finish(mut self, text: &str) -> Result<Compiled, String> {
        let name = self.name.clone();
        let tokens = self.tokens;
        let printed = self.print_descriptor(&name, text)?;
        let checked = self.check(&name, printed.as_deref().unwrap_or(text))?;
        let mut ordered = checked.source.file.clone();
        order::generated_messages_last(&mut ordered);
        if ordered != checked.source.file {
            // Only the order of the text gives errors their positions.
            self.clone().compile(&checked, checked.source.file.clone())?;
        }
        let undeclared = self.compile(&checked, ordered)?;
        let canonical = print::file(&checked.source.file);
        // The compiler has not seen the values of undeclared options.
        let is_stable =
            || Source::parse("", &canonical).is_ok_and(|again| print::file(&again.file) == canonical);
        if !undeclared.is_empty() && !is_stable() {
            return Err("the value of an option in braces is no valid message".into());
        }
        limits::check(&canonical, tokens).map_err(|cause| format!("after formatting, {cause}"))?;
        let file = self.pool.get_file_by_name(&name).ok_or("the schema was not compiled")?;
        let empty = canonical.trim().is_empty().then(|| "the schema is empty".into());
        let defect = checked.missing_import.or(checked.broken_rule).or(empty);
        Ok(Compiled { file, canonical, is_from_descriptor: printed.is_some(), undeclared, defect })
    }

    /// The text of a schema that is given in base64.
    fn print_descriptor(&self, name: &str, text: &str) -> Result<Option<String>, String> {
        let Some(bytes) = descriptor_bytes(text)? else { return Ok(None) };
        let print = |pool: &DescriptorPool| match descriptor::decode(&bytes, pool, Maps::KeepingIndexes) {
            Ok(file) => Ok(print::file(&file)),
            Err(cause) => {
                Err(format!("the schema is neither a .proto file nor a descriptor in base64: {cause}"))
            }
        };
        // Custom options can be read only when the file, which may declare them, has been compiled without them.
        let mut without_options = self.clone();
        let added = without_options.add(name, &print(&DescriptorPool::new())?);
        added.map_err(|cause| format!("in the text of the descriptor, {cause}"))?;
        print(&without_options.pool).map(Some)
    }

    fn add(&mut self, name: &str, text: &str) -> Result<(), String> {
        let checked = self.check(name, text)?;
        let mut file = checked.source.file.clone();
        self.public.flatten(&mut file, &self.pool)?;
        self.compile(&checked, file).map(drop)
    }

    fn check(&mut self, name: &str, text: &str) -> Result<Checked, String> {
        self.tokens = limits::check(text, self.tokens)?;
        let source = Source::parse(name, text)?;
        if is_descriptor_file(&source.file) {
            return Ok(Checked { source, unimported: Vec::new(), missing_import: None, broken_rule: None });
        }
        let mut missing_import = self.add_imports(&source)?;
        let mut unimported = built_in::unimported(&source.file, &self.pool);
        for import in source.file.dependency.iter().filter_map(|name| self.pool.get_file_by_name(name)) {
            unimported.retain(|name| import.public_dependencies().all(|public| public.name() != name));
        }
        for name in &unimported {
            self.add_built_in(name)?;
            missing_import
                .get_or_insert_with(|| format!("a type of {} is used without its import", Quoted(name)));
        }
        let located = |(path, cause): rules::Violation| source.at(&path, &cause);
        let broken_rule = rules::check(&source.file, &mut self.extensions).map_err(located)?.map(located);
        Ok(Checked { source, unimported, missing_import, broken_rule })
    }

    fn compile(&mut self, checked: &Checked, mut file: FileDescriptorProto) -> Result<Undeclared, String> {
        if is_descriptor_file(&file) {
            let own = built_in::well_known(built_in::DESCRIPTOR_FILE).unwrap_or_default();
            file = FileDescriptorProto { name: file.name, ..own };
        }
        file.dependency.extend(checked.unimported.iter().cloned());
        if checked.broken_rule.is_some() {
            let is_proto3 = file.syntax() == "proto3";
            tolerance::relax(&mut file.message_type, &mut file.enum_type, is_proto3);
        }
        let undeclared = Undeclared::take(&mut file, &self.extensions.names);
        match self.pool.add_file_descriptor_proto(file) {
            Ok(()) => Ok(undeclared),
            Err(error) => Err(checked.missing_import.clone().unwrap_or_else(|| checked.source.error(&error))),
        }
    }

    /// Returns the error for the first import that is missing. A file with the types of all references takes its
    /// place, because Karapace stores schemas whose references have other names than their imports.
    fn add_imports(&mut self, source: &Source) -> Result<Option<String>, String> {
        let mut seen = HashSet::new();
        let mut missing = None;
        for (index, name) in (0..).zip(&source.file.dependency) {
            let error = |cause| source.at(&[IMPORTS, index], &format!("the import {} {cause}", Quoted(name)));
            if !seen.insert(name) {
                return Err(error("is listed twice"));
            } else if self.add_built_in(name)? {
                continue;
            } else if self.references.contains(name.as_str()) || *name == self.name {
                return Err(error("is part of a cycle of imports"));
            }
            let dependency = if missing.is_none() { self.added_references() } else { Vec::new() };
            missing.get_or_insert_with(|| error("is not among the references"));
            let public_dependency = (0..dependency.len() as i32).collect();
            let name = Some(name.clone());
            let substitute =
                FileDescriptorProto { name, dependency, public_dependency, ..Default::default() };
            self.pool.add_file_descriptor_proto(substitute).map_err(|error| error.to_string())?;
        }
        Ok(missing)
    }

    fn added_references(&self) -> Vec<String> {
        let names = self.pool.files().map(|file| file.name().to_owned());
        names.filter(|name| self.references.contains(name.as_str())).collect()
    }

    /// Returns whether the pool has the file afterwards.
    fn add_built_in(&mut self, name: &str) -> Result<bool, String> {
        if self.pool.get_file_by_name(name).is_some() {
            return Ok(true);
        }
        if let Some(file) = built_in::well_known(name) {
            file.dependency.iter().try_for_each(|import| self.add_built_in(import).map(drop))?;
            self.pool.add_file_descriptor_proto(file).map_err(|error| format!("in {name}: {error}"))?;
        } else if let Some(text) = built_in::text(name) {
            self.add(name, &text).map_err(|cause| format!("in {name}, {cause}"))?;
        }
        Ok(self.pool.get_file_by_name(name).is_some())
    }
}

/// Some serializers register their version of descriptor.proto. Its text is kept, but the built-in version is compiled:
/// the compiler would read options with the declarations in that file, and it panics if they have other types.
fn is_descriptor_file(file: &FileDescriptorProto) -> bool {
    file.package() == "google.protobuf"
        && file.message_type.iter().any(|message| message.name() == "FileDescriptorProto")
}
