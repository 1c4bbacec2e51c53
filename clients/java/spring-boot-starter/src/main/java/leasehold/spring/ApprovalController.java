package leasehold.spring;

import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.List;
import leasehold.JobCall;
import leasehold.LeaseException;
import leasehold.internal.link.Link;
import leasehold.internal.text.Messages;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.http.HttpStatus;
import org.springframework.security.access.AccessDeniedException;
import org.springframework.security.access.hierarchicalroles.NullRoleHierarchy;
import org.springframework.security.access.hierarchicalroles.RoleHierarchy;
import org.springframework.security.authentication.AnonymousAuthenticationToken;
import org.springframework.security.core.Authentication;
import org.springframework.security.core.context.SecurityContextHolder;
import org.springframework.util.ClassUtils;
import org.springframework.web.bind.annotation.RequestMethod;
import org.springframework.web.servlet.mvc.method.RequestMappingInfo;
import org.springframework.web.servlet.mvc.method.annotation.RequestMappingHandlerMapping;

/** The route of one {@link ApprovalPage}. It checks the user itself, so it does not rely on the application's rules. */
record ApprovalController(ApprovalPage page, JobCall job, RoleHierarchy roles) {
    static final String ROUTES = "requestMappingHandlerMapping";

    /** Each method is registered alone, so that Spring refuses a path that one of the application's routes has. */
    static void serve(ConfigurableListableBeanFactory beans, ApprovalPage page, JobCall job) {
        var routes = beans.getBean(ROUTES, RequestMappingHandlerMapping.class);
        RoleHierarchy roles = beans.getBeanProvider(RoleHierarchy.class).getIfUnique(NullRoleHierarchy::new);
        var controller = new ApprovalController(page, job, roles);
        var handle = ClassUtils.getMethod(
                ApprovalController.class, "handle", HttpServletRequest.class, HttpServletResponse.class);
        for (RequestMethod method : List.of(RequestMethod.GET, RequestMethod.POST)) {
            var route = RequestMappingInfo.paths(page.path).methods(method).options(routes.getBuilderConfiguration());
            routes.registerMapping(route.build(), controller, handle);
        }
    }

    public void handle(HttpServletRequest request, HttpServletResponse response) throws IOException {
        Authentication user = SecurityContextHolder.getContext().getAuthentication();
        if (user instanceof AnonymousAuthenticationToken) { // Spring Security then asks for a login.
            throw new AccessDeniedException("the approval page needs a login");
        }
        response.setHeader("Cache-Control", "no-store");
        if (!isApprover(user)) {
            refuse(response, "This page needs a login with " + page.authority + ".");
        } else if (request.getMethod().equals("POST") && !ApprovalToken.isValid(request)) {
            refuse(response, "Nothing was approved, because the form was not this page's. Allow cookies, and open the "
                    + "page again.");
        } else {
            answer(request, response, user);
        }
    }

    private boolean isApprover(Authentication user) {
        if (user == null || !user.isAuthenticated()) {
            return false;
        }
        return roles.getReachableGrantedAuthorities(user.getAuthorities()).stream()
                .anyMatch(granted -> page.authority.equals(granted.getAuthority()));
    }

    private void answer(HttpServletRequest request, HttpServletResponse response, Authentication user)
            throws IOException {
        try {
            new ApprovalRequest(page, job.sealedPeriods(), request, response).answer(user.getName());
        } catch (LeaseException error) {
            Link.LOG.error("the approval page of {} has failed", page.job, error);
            new ApprovalHtml("Payouts of " + page.job).error(Messages.PAGE_FAILED.of(error.getMessage()))
                    .send(response, HttpStatus.INTERNAL_SERVER_ERROR);
        }
    }

    private static void refuse(HttpServletResponse response, String reason) throws IOException {
        new ApprovalHtml("Forbidden").error(reason).send(response, HttpStatus.FORBIDDEN);
    }
}
