"""One group on the nodes of a cluster, with the remembered calls of the controllers, scheduler and API server of impl/."""
