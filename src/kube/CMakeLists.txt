# The Kubernetes API server as the operator sees it.
add_subdirectory(http)
add_subdirectory(api)
add_subdirectory(objects)
add_subdirectory(informer)
add_subdirectory(lease)
add_subdirectory(testing)
