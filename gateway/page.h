/* The files of the live page (gateway/page/), from inside the program. */
#ifndef GATEWAY_PAGE_H
#define GATEWAY_PAGE_H

#include "gateway/request.h"

/* The file that the rest of the path names; without a name, the page itself. */
void page_get(struct request *r);

#endif
