//! The responses of the JSON routes.

use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use cluster_gossip::Error;
use serde_json::Value;

use crate::failure::Failure;
use crate::output::text::{escape_lines, json_text};

/// Why a request gets no answer.
pub struct Refusal(pub StatusCode, pub String);

impl From<Error> for Refusal {
    fn from(error: Error) -> Refusal {
        Refusal(StatusCode::SERVICE_UNAVAILABLE, error.message().to_owned())
    }
}

impl From<Failure> for Refusal {
    fn from(failure: Failure) -> Refusal {
        let status = match failure {
            Failure::NotFound(_) => StatusCode::NOT_FOUND,
            _ => StatusCode::BAD_REQUEST,
        };
        let text = failure.text().unwrap_or_default();
        Refusal(status, text.replace("add --exact-id", "add exact_id=true"))
    }
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        (self.0, format!("{}\n", escape_lines(&self.1))).into_response()
    }
}

pub type Answer<T> = Result<T, Refusal>;

/// JSON that is also safe in a terminal.
pub struct Json(pub Value);

impl IntoResponse for Json {
    fn into_response(self) -> Response {
        ([(header::CONTENT_TYPE, "application/json")], json_text(&self.0)).into_response()
    }
}
