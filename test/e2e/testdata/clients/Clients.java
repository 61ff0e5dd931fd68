import java.sql.DriverManager;
import java.sql.SQLException;

class Clients {
    public static void main(String[] args) throws SQLException {
        try (var connection = DriverManager.getConnection(System.getenv("JDBC_DATABASE_URL"))) {
            var row = connection.createStatement().executeQuery("SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()");
            row.next();
            System.out.println("jdbc " + row.getBoolean(1));
        }
    }
}
