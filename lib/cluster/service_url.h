/* The URL of a participant's service. */
#ifndef LIB_CLUSTER_SERVICE_URL_H
#define LIB_CLUSTER_SERVICE_URL_H

/* Returns NULL if the URL may stand in a cluster file. Otherwise it returns a static phrase that
 * continues "its service", and that quotes nothing from the URL. */
const char *service_url_refusal(const char *url);

#endif
