from django.contrib import admin
from django.urls import path
from shop import views

urlpatterns = [
    path("admin/", admin.site.urls),
    path("sellers/<int:seller_id>/account", views.account),
    path("sellers/<int:seller_id>/picture", views.picture),
]
