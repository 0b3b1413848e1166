// Runs statements with a JDBC driver. ../client-process.ts describes the input and output.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

public class JdbcClient {
  private static final Map<String, Connection> connections = new ConcurrentHashMap<>();

  public static void main(String[] arguments) {
    new BufferedReader(new InputStreamReader(System.in)).lines().forEach(line -> {
      String[] fields = line.split("\t");
      new Thread(() -> System.out.println(fields[0] + "\t" + run(fields[0], fields[1], fields[4]))).start();
    });
    System.exit(0);
  }

  private static String run(String name, String text, String url) {
    try {
      if (!connections.containsKey(name)) connections.put(name, DriverManager.getConnection(url, "shop", ""));
      try (Statement statement = connections.get(name).createStatement()) {
        statement.execute(text);
      }
      return "ok";
    } catch (SQLException | RuntimeException error) {
      discard(connections.remove(name));
      return error.toString().replaceAll("\\s+", " ");
    }
  }

  private static void discard(Connection connection) {
    try {
      if (connection != null) connection.close();
    } catch (SQLException error) {
      // The statement's error is the one to report.
    }
  }
}
