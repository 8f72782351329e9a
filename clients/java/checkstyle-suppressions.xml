<?xml version="1.0"?>
<!DOCTYPE suppressions PUBLIC "-//Checkstyle//DTD SuppressionFilter Configuration 1.2//EN" "https://checkstyle.org/dtds/suppressions_1_2.dtd">
<suppressions>
  <!-- Users copy an example and run it as a single file, without a package. -->
  <suppress id="CompactSourceFileNotAllowed" files="[\\/]examples[\\/]"/>
</suppressions>
