from django.urls import path
from shop import views

urlpatterns = [
    path("payouts/<slug:period>", views.payouts),
    path("payouts/<slug:period>/approval", views.approve),
    path("sellers/<int:seller_id>/account", views.account),
    path("sellers/<int:seller_id>/picture", views.picture),
]
