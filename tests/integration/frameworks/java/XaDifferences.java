import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;

/** The rules in xa-differences.txt, which describes their format. */
final class XaDifferences {
    private record Rule(String title, String manager, Pattern script, String aspect, Pattern values) {
    }

    private final List<Rule> rules = new ArrayList<>();
    private final Set<Rule> used = new HashSet<>();

    XaDifferences(Path file) throws IOException {
        String title = null;
        for (String line : Files.readAllLines(file)) {
            if (line.startsWith("== ")) {
                title = line.substring(3);
            } else if (!line.isEmpty() && !line.startsWith("#")) {
                String[] fields = line.split("; ");
                rules.add(new Rule(title, fields[0], Pattern.compile(fields[1]), fields[2],
                        Pattern.compile(fields[3])));
            }
        }
    }

    /** Returns the differences between two observations of a script that no rule covers. */
    List<String> unexplained(String manager, String script, Map<String, String> ours, Map<String, String> theirs) {
        List<String> found = new ArrayList<>();
        for (String key : List.of("result", "callbacks", "a", "b")) {
            if (ours.get(key).equals(theirs.get(key))) {
                continue;
            }
            String aspect = key.length() == 1 ? "calls" : key;
            String values = shorten(ours.get(key)) + " > " + shorten(theirs.get(key));
            rules.stream().filter(rule -> List.of(manager, "both").contains(rule.manager) && rule.aspect.equals(aspect)
                            && rule.script.matcher(script).find() && rule.values.matcher(values).matches())
                    .findFirst()
                    .ifPresentOrElse(used::add, () -> found.add("\n" + String.join("; ", script, aspect, values)));
        }
        return found;
    }

    List<String> unused() {
        return rules.stream().filter(rule -> !used.contains(rule)).map(rule -> "\n" + rule).toList();
    }

    /** Returns the titles that begin no table row in the page. */
    List<String> missingIn(String page) {
        return rules.stream().map(Rule::title).distinct().filter(title -> !page.contains("| " + title + " |")).toList();
    }

    private static String shorten(String value) {
        String rest = value.replace("Exception", "").replaceFirst("^start ?", "");
        return rest.isEmpty() ? "none" : rest;
    }
}
