package assent.spring;

import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import org.springframework.aop.support.AopUtils;

/** Refuses every statement but a query while a condition is false. */
record WriteGuard(BooleanSupplier mayWrite, String refusal) {
    private static final Pattern QUERY = Pattern.compile("(?is)(?:[\\s(]|/\\*.*?\\*/)*+"
            + "(?:SELECT\\b|WITH\\b(?!.*\\b(?:INSERT|DELETE|MERGE|(?<!FOR )UPDATE)\\b))");
    private static final Pattern TAKES_SQL = Pattern.compile("prepare.*|execute.*|addBatch");

    Connection around(Connection connection) {
        return around(connection, Connection.class);
    }

    private <T> T around(T target, Class<T> type) {
        return type.cast(Proxy.newProxyInstance(WriteGuard.class.getClassLoader(), new Class<?>[] {type},
                (self, method, arguments) -> {
            if (method.getName().equals("equals")) {
                return self == arguments[0];
            } else if (arguments != null && arguments[0] instanceof String sql
                    && TAKES_SQL.matcher(method.getName()).matches() && !mayWrite.getAsBoolean()
                    && !QUERY.matcher(sql).lookingAt()) {
                throw new SQLException(refusal, "25000");
            }
            Object result = AopUtils.invokeJoinpointUsingReflection(target, method, arguments);
            return method.getReturnType() == Statement.class ? around((Statement) result, Statement.class) : result;
        }));
    }
}
