"""A Django project in one file, which answers as examples/servers/wsgi.py does."""

import cluster
from django.conf import settings
from django.core.asgi import get_asgi_application
from django.http import HttpRequest, JsonResponse
from django.urls import path
from lifespan import with_node
from wsgi import banner


def notes(request: HttpRequest) -> JsonResponse:
    cluster.node.set("note", request.body.decode())
    return JsonResponse({member: entry.value for member, entry in cluster.node.get("note").items()})


settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["test"])
urlpatterns = [
    path("", notes),
    path("banner", lambda request: JsonResponse(banner(request.body.decode()), safe=False)),
]
application = with_node(get_asgi_application())
