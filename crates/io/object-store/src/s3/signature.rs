//! Signature Version 4, in the variant of S3: the path is neither normalized nor encoded a second time.

use klamm_http::Method;
use klamm_http::client::Url;
use ring::hmac;

use crate::credentials::Keys;
use crate::text::{hex, sha256_hex};
use crate::time;

const ALGORITHM: &str = "AWS4-HMAC-SHA256";

pub struct Signer<'a> {
    pub keys: &'a Keys,
    pub region: &'a str,
    /// Seconds since 1970.
    pub now: i64,
}

impl Signer<'_> {
    /// Adds the fields that authenticate a request, and signs them with all others. The URL's query must be sorted, and
    /// no name of a field may occur twice.
    pub fn sign(&self, method: Method, url: &Url, body_hash: &str, fields: &mut Vec<(&'static str, String)>) {
        let stamp = time::stamp(self.now);
        fields.extend([("x-amz-content-sha256", body_hash.to_owned()), ("x-amz-date", stamp.clone())]);
        fields.extend(self.keys.session_token.clone().map(|token| ("x-amz-security-token", token)));
        let (names, lines) = canonical_fields(url, fields);
        let (path, query) = url.target().split_once('?').unwrap_or((url.target(), ""));
        let request = [method.name(), path, query, &lines, &names, body_hash].join("\n");
        let scope = [&stamp[..8], self.region, "s3", "aws4_request"];
        let text = [ALGORITHM, &stamp, &scope.join("/"), &sha256_hex(request.as_bytes())].join("\n");
        let mut key = format!("AWS4{}", self.keys.secret).into_bytes();
        for part in scope.into_iter().chain([text.as_str()]) {
            key = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), part.as_bytes()).as_ref().to_vec();
        }
        let id = &self.keys.id;
        let scope = scope.join("/");
        let signature = hex(&key);
        let value =
            format!("{ALGORITHM} Credential={id}/{scope}, SignedHeaders={names}, Signature={signature}");
        fields.push(("Authorization", value));
    }
}

/// The list of names, and a line for each field.
fn canonical_fields(url: &Url, fields: &[(&str, String)]) -> (String, String) {
    let mut all = vec![("host".to_owned(), url.authority().to_owned())];
    for (name, value) in fields {
        all.push((name.to_ascii_lowercase(), value.split_ascii_whitespace().collect::<Vec<_>>().join(" ")));
    }
    all.sort();
    let names: Vec<_> = all.iter().map(|(name, _)| name.as_str()).collect();
    (names.join(";"), all.iter().flat_map(|(name, value)| [name, ":", value, "\n"]).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::{encode_path, encode_query};

    /// Signs with the key and the time of the examples in Amazon's API reference. Nothing is sent.
    fn authorization(method: Method, target: &str, body: &str, fields: &[(&'static str, &str)]) -> String {
        let keys =
            Keys::new(Some("AKIAIOSFODNN7EXAMPLE"), Some("wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"), None);
        let now = time::parse("2013-05-24T00:00:00Z").expect("a time");
        let signer = Signer { keys: &keys.expect("complete"), region: "us-east-1", now };
        let url = Url::parse(&format!("https://examplebucket.s3.amazonaws.com/{target}")).expect("valid");
        let mut fields = fields.iter().map(|(name, value)| (*name, (*value).to_owned())).collect();
        signer.sign(method, &url, &sha256_hex(body.as_bytes()), &mut fields);
        fields.pop().expect("added").1
    }

    #[test]
    fn the_examples_of_amazon_have_their_signatures() {
        assert_eq!(
            authorization(Method::Get, "test.txt", "", &[("Range", "bytes=0-9")]),
            "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request, \
             SignedHeaders=host;range;x-amz-content-sha256;x-amz-date, \
             Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41"
        );
        let fields =
            [("x-amz-storage-class", "REDUCED_REDUNDANCY"), ("Date", "Fri, 24 May 2013 00:00:00 GMT")];
        let put =
            authorization(Method::Put, &encode_path("test$file.text"), "Welcome to Amazon S3.", &fields);
        assert!(put.ends_with("=98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd"), "{put}");
        let get = |query: &[_]| authorization(Method::Get, &format!("?{}", encode_query(query)), "", &[]);
        let lifecycle = get(&[("lifecycle", String::new())]);
        assert!(lifecycle.ends_with("=fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543"));
        let list = get(&[("prefix", "J".to_owned()), ("max-keys", "2".to_owned())]);
        assert!(list.ends_with("=34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"));
    }
}
