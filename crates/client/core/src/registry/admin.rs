//! The resources that only administration needs: lists, compatibility levels, modes and deletes.

use klamm_base::percent::encode_segment;
use klamm_http::Method;
use serde_json::{Value, json};

use super::client::{Registry, Result, path_of, texts, while_doing};
use super::fault::{CONFIG_NOT_FOUND, SUBJECT_NOT_FOUND};
use super::rest::Request;
use super::text::{SubjectVersion, int};

/// Number of versions in one response. Confluent's registry returns no more by default.
const PAGE: usize = 1000;

impl Registry {
    /// The latest version of each subject in all contexts.
    pub async fn latest_versions(&self) -> Result<Vec<SubjectVersion>> {
        let mut all = Vec::new();
        loop {
            let path =
                format!("/schemas?latestOnly=true&subjectPrefix=:*:&offset={}&limit={PAGE}", all.len());
            let read = |json: &Value| json.as_array()?.iter().map(SubjectVersion::from_json).collect();
            let page: Vec<_> =
                self.call(&path, None, read).await.map_err(while_doing("cannot list the schemas"))?;
            // A registry that ignores `offset` sends the first page again.
            if page.first() == all.first() {
                return Ok(all);
            }
            let is_last = page.len() != PAGE;
            all.extend(page);
            if is_last {
                return Ok(all);
            }
        }
    }

    /// All subjects, including those that were deleted softly.
    pub async fn stored_subjects(&self) -> Result<Vec<String>> {
        self.call("/subjects?deleted=true", None, texts)
            .await
            .map_err(while_doing("cannot list the subjects"))
    }

    /// All versions of a subject, including those that were deleted softly.
    pub async fn stored_versions(&self, subject: &str) -> Result<Vec<i32>> {
        let found = self.call(&format!("{}/versions?deleted=true", path_of(subject)?), None, ints).await;
        found.map_err(while_doing(format!("cannot list the versions of subject {subject}")))
    }

    /// The ids of the schemas that refer to a version.
    pub async fn referrers(&self, subject: &str, version: i32) -> Result<Vec<i32>> {
        let path = format!("{}/versions/{version}/referencedby", path_of(subject)?);
        let found = self.call(&path, None, ints).await;
        found.map_err(while_doing(format!(
            "cannot get the references to version {version} of subject {subject}"
        )))
    }

    /// The subjects and versions that have the schema with this id.
    pub async fn versions_of(&self, id: i32) -> Result<Vec<(String, i32)>> {
        let read = |json: &Value| {
            let place = |json: &Value| Some((json["subject"].as_str()?.to_owned(), int(&json["version"])?));
            json.as_array()?.iter().map(place).collect()
        };
        let found = self.call(&format!("/schemas/ids/{id}/versions"), None, read).await;
        found.map_err(while_doing(format!("cannot get the versions of schema id {id}")))
    }

    /// The compatibility level that applies to a subject; without a subject, the registry's default.
    pub async fn level(&self, subject: Option<&str>) -> Result<String> {
        let path = format!("{}?defaultToGlobal=true", setting("config", subject));
        self.call(&path, None, level_in).await.map_err(while_doing("cannot get the compatibility level"))
    }

    /// The compatibility level that was set for the subject itself.
    pub async fn own_level(&self, subject: &str) -> Result<Option<String>> {
        Ok(level_in(&self.own_config(&setting("config", Some(subject))).await?))
    }

    /// The names of the fields that were set for the subject itself, other than its level.
    pub async fn own_fields(&self, subject: &str) -> Result<Vec<String>> {
        let config = self.own_config(&setting("config", Some(subject))).await?;
        let names = config.as_object().into_iter().flat_map(|fields| fields.keys());
        Ok(names.filter(|name| *name != "compatibilityLevel").cloned().collect())
    }

    /// Sets the compatibility level; without a level, removes the one that was set. The other fields of the config stay.
    pub async fn set_level(&self, subject: Option<&str>, level: Option<&str>) -> Result<()> {
        let path = setting("config", subject);
        let body = json!({ "compatibility": level });
        let mut request = Request { method: Method::Put, path: &path, body: Some(&body) };
        // Not all registries accept null, so it is sent only if a DELETE would remove more.
        if level.is_none() {
            let config = self.own_config(&path).await?;
            match config.as_object().filter(|_| level_in(&config).is_some()).map(|fields| fields.len()) {
                None => return Ok(()),
                Some(1) => request = Request { method: Method::Delete, body: None, ..request },
                Some(_) => {}
            }
        }
        self.send(request, |_| Some(())).await.map_err(while_doing("cannot set the compatibility level"))
    }

    /// The mode that applies to a subject, such as `READONLY`; without a subject, that of the registry.
    pub async fn mode(&self, subject: Option<&str>) -> Result<String> {
        let path = format!("{}?defaultToGlobal=true", setting("mode", subject));
        let found = self.call(&path, None, |json| json["mode"].as_str().map(str::to_owned)).await;
        found.map_err(while_doing("cannot get the mode"))
    }

    /// Deletes one version, or all. A permanent delete must follow a soft one.
    pub async fn delete(&self, subject: &str, version: Option<i32>, is_permanent: bool) -> Result<()> {
        let below = version.map(|number| format!("/versions/{number}")).unwrap_or_default();
        let path = format!("{}{below}?permanent={is_permanent}", path_of(subject)?);
        let deleted =
            self.send(Request { method: Method::Delete, path: &path, body: None }, |_| Some(())).await;
        let part = version.map(|number| format!("version {number} of ")).unwrap_or_default();
        deleted.map_err(while_doing(format!("cannot delete {part}subject {subject}")))
    }

    /// The config that was set at this path; null if there is none.
    async fn own_config(&self, path: &str) -> Result<Value> {
        match self.call(path, None, |json| Some(json.clone())).await {
            Err(fault) if matches!(fault.code, Some(CONFIG_NOT_FOUND | SUBJECT_NOT_FOUND)) => Ok(Value::Null),
            found => found.map_err(while_doing("cannot get the compatibility level")),
        }
    }
}

fn setting(kind: &str, subject: Option<&str>) -> String {
    subject.map_or_else(|| format!("/{kind}"), |subject| format!("/{kind}/{}", encode_segment(subject)))
}

fn level_in(config: &Value) -> Option<String> {
    config["compatibilityLevel"].as_str().map(str::to_owned)
}

fn ints(json: &Value) -> Option<Vec<i32>> {
    json.as_array()?.iter().map(int).collect()
}
